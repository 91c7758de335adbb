package planner

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
)

// awaitingScalar is a scalar function whose endpoints resolveEndpoints fills in.
type awaitingScalar struct {
	function  *manifest.Function
	pos       pipelinespec.Pos
	endpoints map[string]endpoint.Config
}

// scalarEndpoints returns the endpoints of a function that a calc calls.
func (l *logical) scalarEndpoints(n *node, call pipelinespec.Call, f *manifest.Function) map[string]endpoint.Config {
	if !f.Awaits() {
		return nil
	}
	if n.operator.Kind.Value != udf.AwaitCalcKind { // its statement has no WITH clause
		l.undeclaredEndpoint(f.Name, f.Endpoints[0], call.Function.Pos, true)
		return nil
	}
	endpoints := map[string]endpoint.Config{}
	n.awaiting = append(n.awaiting, awaitingScalar{f, call.Function.Pos, endpoints})
	return endpoints
}

// feedsAwaitingCalc reports whether the rows of a source reach a calc that awaits through stateless operators. Such a calc
// requires unchanged rows too, so that publishing a record again retries its failed call.
func (l *logical) feedsAwaitingCalc(source string) bool {
	reached := map[string]bool{source: true}
	for _, o := range l.file.Operators { // in SQL, an operator follows its inputs
		if !slices.ContainsFunc(o.Inputs, func(in pipelinespec.Input) bool { return reached[in.From.Value] }) {
			continue
		}
		if o.Kind.Value == udf.AwaitCalcKind {
			return true
		}
		reached[o.Name.Value] = o.Kind.Value == calc.Kind || o.Kind.Value == union.Kind
	}
	return false
}

// placeAwaiting gives one task to a function that awaits without a key, so that its output keeps the input order.
func (l *logical) placeAwaiting(n *node) {
	if f := n.function; !f.Awaits() || f.Keyed() {
		return
	}
	if n.operator.Parallelism > 1 {
		l.problem(n.pos, "remove the 'parallelism' field, or declare a key in the function", "function %s awaits endpoints and has no key, so it runs in one task", n.function.Name)
	}
	n.parallelism, n.alone = 1, true
}

// resolveEndpoints validates the file's endpoints and assigns them to the functions that declare them.
func (l *logical) resolveEndpoints() {
	l.checkProcesses()
	users := map[string][]map[string]endpoint.Config{} // by endpoint, the Config.Endpoints of the operators that use it
	use := func(f *manifest.Function, pos pipelinespec.Pos, inSQL bool, own map[string]endpoint.Config) map[string]endpoint.Config {
		for _, name := range f.Endpoints {
			users[name] = append(users[name], own)
			if !l.declaresEndpoint(name) {
				l.undeclaredEndpoint(f.Name, name, pos, inSQL)
			}
		}
		return own
	}
	for _, n := range l.nodes {
		if f := n.function; f != nil && !n.keeps {
			n.endpoints = use(f, n.pos, n.operator.Gives.Value != "", map[string]endpoint.Config{})
		}
		for _, s := range n.awaiting {
			use(s.function, s.pos, true, s.endpoints)
		}
	}
	if a := l.functions; a != nil {
		for i := range a.types {
			a.types[i].endpoints = use(a.types[i].function, a.Pos, false, map[string]endpoint.Config{})
		}
		a.remoteEndpoints = map[string]endpoint.Config{}
		for _, r := range a.Remote {
			switch name := r.Endpoint.Value; {
			case l.declaresEndpoint(name):
				users[name] = append(users[name], a.remoteEndpoints)
			case name != "":
				l.undeclaredEndpoint(r.Types[0].Value, name, r.Endpoint.Pos, false)
			}
		}
	}
	for _, e := range l.file.Endpoints {
		name := e.Name.Value
		config := l.checkEndpoint("endpoint "+name, e.Name.Pos, e.Config)
		config.Operators = len(users[name])
		for _, own := range users[name] {
			own[name] = config
		}
		if len(users[name]) == 0 {
			l.warnings = append(l.warnings, pipelinespec.Problem{Pos: e.Name.Pos, Message: fmt.Sprintf("no function uses endpoint %s", name), Hint: "remove it"})
		}
	}
}

func (l *logical) declaresEndpoint(name string) bool {
	return slices.ContainsFunc(l.file.Endpoints, func(e pipelinespec.Endpoint) bool { return e.Name.Value == name })
}

func (l *logical) undeclaredEndpoint(function, name string, pos pipelinespec.Pos, inSQL bool) {
	hint := fmt.Sprintf("add endpoints: {%s: {url: https://HOST/PATH}}", name)
	if inSQL {
		hint = fmt.Sprintf("add WITH ('endpoint.%s.url' = 'https://HOST/PATH') to CREATE FUNCTION", name)
	}
	l.problem(pos, hint, "function %s uses endpoint %s, which the pipeline does not declare", function, name)
}

// checkEndpoint validates an endpoint and returns it with its secrets qualified by the namespace.
func (l *logical) checkEndpoint(what string, pos pipelinespec.Pos, config endpoint.Config) endpoint.Config {
	for _, field := range [][2]string{
		{"certificate_key", config.CertificateKey}, {"secret_key", config.AWS.SecretKey}, {"session_token", config.AWS.SessionToken}, {"client_secret", config.OAuth.ClientSecret},
	} {
		if field[1] != "" && !secrets.HasRef(field[1]) {
			l.problem(pos, "store the value with weir secret set NAME, and use ${secret:NAME}", "%s: %s is a secret and must not be written in a file", what, field[0])
			return config
		}
	}
	qualified, err := config.MapStrings(func(text string) (string, error) {
		text, names, err := secrets.Qualify(text, l.namespace())
		for _, name := range names {
			if !l.world.HasSecret(name) {
				l.problem(pos, "create it with: weir secret set "+name, "secret %q not found", name)
			}
		}
		return text, err
	})
	if err == nil {
		err = qualified.Validate()
	}
	if err != nil {
		l.problem(pos, "", "%s: %v", what, err)
	}
	return qualified
}
