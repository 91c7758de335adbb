package sqlfile

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// endpointOptions set the options 'endpoint.NAME.…' of a function. They return what they expect, if the value is invalid.
var endpointOptions = withAccessOptions(map[string]func(c *endpoint.Config, value string) (expected string){
	"url":                 func(c *endpoint.Config, v string) string { c.URL = v; return "" },
	"tls.ca":              func(c *endpoint.Config, v string) string { c.CA = v; return "" },
	"tls.certificate":     func(c *endpoint.Config, v string) string { c.Certificate = v; return "" },
	"tls.certificate-key": func(c *endpoint.Config, v string) string { c.CertificateKey = v; return "" },
	"timeout":             func(c *endpoint.Config, v string) string { return setMillis(&c.TimeoutMs, v) },
	"retry.timeout":       func(c *endpoint.Config, v string) string { return setMillis(&c.RetryTimeoutMs, v) },
	"retry.attempts":      func(c *endpoint.Config, v string) string { return setCount(&c.Attempts, v, endpoint.MaxAttempts) },
	"concurrency":         func(c *endpoint.Config, v string) string { return setCount(&c.Concurrency, v, endpoint.MaxConcurrency) },
	"aws.service":         func(c *endpoint.Config, v string) string { c.AWS.Service = v; return "" },
	"aws.region":          func(c *endpoint.Config, v string) string { c.AWS.Region = v; return "" },
	"aws.access-key":      func(c *endpoint.Config, v string) string { c.AWS.AccessKey = v; return "" },
	"aws.secret-key":      func(c *endpoint.Config, v string) string { c.AWS.SecretKey = v; return "" },
	"aws.session-token":   func(c *endpoint.Config, v string) string { c.AWS.SessionToken = v; return "" },
	"aws.instance-role": func(c *endpoint.Config, v string) string {
		if c.AWS.InstanceRole = strings.EqualFold(v, "true"); !c.AWS.InstanceRole && !strings.EqualFold(v, "false") {
			return "'true' or 'false'"
		}
		return ""
	},
	"wait-for-checkpoint": func(c *endpoint.Config, v string) string {
		if c.SendUncommitted = strings.EqualFold(v, "false"); !c.SendUncommitted && !strings.EqualFold(v, "true") {
			return "'true' or 'false'"
		}
		return ""
	},
	"rate-limit": func(c *endpoint.Config, v string) string {
		var ok bool
		if c.RateLimit, ok = pipelinespec.ParseRateLimit(v); !ok {
			return "a rate such as '100/s' or '600/m'"
		}
		return ""
	},
}, func(set accessOption) func(*endpoint.Config, string) string {
	return func(c *endpoint.Config, v string) string { set(c, v); return "" }
})

func setMillis(field *int64, value string) (expected string) {
	d, ok := duration.ParseSQL(value)
	if *field = d.Milliseconds(); !ok || d < time.Millisecond {
		return "a duration such as '30 s'"
	}
	return ""
}

func setCount(field *int, value string, limit int) (expected string) {
	n, err := strconv.Atoi(value)
	if *field = n; err != nil || n < 1 || n > limit {
		return "an integer from 1 to " + strconv.Itoa(limit)
	}
	return ""
}

// endpointsOf reads the endpoints that the WITH clause of a function declares.
func (r *reader) endpointsOf(s *syntax.CreateFunction) ([]pipelinespec.Endpoint, *syntax.Error) {
	names := s.Endpoints()
	all := make([]pipelinespec.Endpoint, len(names))
	for i, o := range s.Options {
		name, option := o.Endpoint()
		if slices.ContainsFunc(s.Options[:i], func(earlier syntax.Option) bool { return earlier.Key == o.Key }) {
			return nil, refuse(o, "remove the duplicate option", "function %s: duplicate option '%s'", s.Name.Text, o.Key)
		}
		if name == "" { // see limitsOf
			continue
		}
		e := &all[slices.Index(names, name)]
		if e.Name.Value == "" {
			e.Name, e.Config.Headers = pipelinespec.Text{Value: name, Pos: r.pos(o.At())}, map[string]string{}
		}
		if header, ok := strings.CutPrefix(option, "headers."); ok {
			e.Config.Headers[header] = o.Value
		} else if set := endpointOptions[option]; set == nil {
			return nil, refuse(o, nearest.Suggest(option, slices.Sorted(maps.Keys(endpointOptions))), "function %s: option '%s' is not supported", s.Name.Text, o.Key)
		} else if expected := set(&e.Config, o.Value); expected != "" {
			return nil, refuse(o, "expected "+expected, "function %s: invalid value for option '%s'", s.Name.Text, o.Key)
		}
	}
	for _, e := range all {
		if e.Config.URL == "" {
			return nil, refuse(s.Name, "", "function %s is missing the option 'endpoint.%s.url'", s.Name.Text, e.Name.Value)
		}
	}
	return all, nil
}

// declareEndpoints adds the endpoints and the processes of all functions to the pipeline. Functions share an endpoint of the same name.
func (l *lowering) declareEndpoints() {
	for _, name := range slices.Sorted(maps.Keys(l.functions)) {
		f := l.functions[name]
		if f.Process != nil {
			l.file.Processes = append(l.file.Processes, pipelinespec.Process{Module: pipelinespec.Text{Value: f.Module, Pos: l.pos(f.At.At())}, At: *f.Process})
		}
		for _, e := range f.Endpoints {
			i := slices.IndexFunc(l.file.Endpoints, func(other pipelinespec.Endpoint) bool { return other.Name.Value == e.Name.Value })
			if i < 0 {
				l.file.Endpoints = append(l.file.Endpoints, e)
			} else if !reflect.DeepEqual(l.file.Endpoints[i].Config, e.Config) {
				l.problem(refuse(f.At, "use the same options in both functions, or rename one of the endpoints", "two functions declare endpoint %s with different options", e.Name.Value))
			}
		}
	}
}

// awaitingCall returns the position of the function with endpoints that an expression calls, or nil.
func awaitingCall(functions map[string]*query.Function, n *expr.Node) (at syntax.Node) {
	n.Calls(func(call *expr.Node) {
		if f := calledFunction(functions, call); f != nil && len(f.Endpoints) > 0 {
			at = f.At
		}
	})
	return at
}

// await places a calc that calls functions with endpoints, and returns false for any other calc. Its queue has the columns
// that the calc reads, and those of the row key.
func (l *lowering) await(c calc.Config, from string, rowKey []*expr.Node) (string, bool) {
	var at syntax.Node
	all := []*expr.Node{c.Where}
	for _, column := range c.Columns {
		all = append(all, column.Value)
	}
	for _, n := range all {
		if found := awaitingCall(l.functions, n); found != nil {
			at = found
		}
	}
	if at == nil {
		return "", false
	}
	var input calc.Config
	has := func(name string) bool {
		return slices.ContainsFunc(input.Columns, func(c calc.Column) bool { return c.Name == name })
	}
	var visit func(n *expr.Node, decidesCalls bool)
	visit = func(n *expr.Node, decidesCalls bool) {
		if n.Op == expr.OpColumn && !has(n.Name) {
			input.Columns = append(input.Columns, calc.Column{Name: n.Name, Value: n})
		}
		// A row is evaluated again after each response, with the same clock.
		own := &expr.Node{Op: n.Op, Name: n.Name, Varies: n.Varies}
		if n.Op == expr.OpCall && (n.Name == expr.CurrentWatermark || decidesCalls && !own.Pure() && !own.ReadsClock() && awaitingCall(l.functions, own) == nil) {
			l.problem(refuse(at, "compute the value in a separate pipeline, or inside the function that calls the endpoint", "the non-deterministic function %s cannot be combined with a function that calls an endpoint asynchronously", strings.ToUpper(n.Name)))
		}
		for _, a := range n.Args {
			visit(a, decidesCalls)
		}
	}
	for _, n := range slices.Concat(rowKey, all) {
		if n != nil {
			visit(n, n == c.Where || awaitingCall(l.functions, n) != nil)
		}
	}
	key := "all"
	for has(key) {
		key += "_"
	}
	input.Columns = append(input.Columns, calc.Column{Name: key, Value: expr.Literal(sqltype.Of(sqltype.Boolean), expr.Constant{Int: 1})})
	return l.add(udf.AwaitCalcKind, c, []string{l.add(calc.Kind, input, []string{from}, nil, 0)}, []string{key}, 0), true
}
