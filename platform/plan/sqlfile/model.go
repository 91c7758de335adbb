package sqlfile

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype"
)

const (
	defaultSystemPrompt = "You are a helpful assistant." // as in Flink
	modelTimeout        = 2 * time.Minute                // of one attempt
)

// modelOption is an option of CREATE MODEL or a setting of ML_PREDICT.
type modelOption struct {
	task     predict.Task // the only task that has it, if any
	expected string
	set      func(c *predict.Config, value string) bool
}

var modelOptions = withAccessOptions(map[string]modelOption{
	"provider": {expected: "'openai' or 'onnx'", set: oneOf("openai")},
	"endpoint": {set: func(c *predict.Config, v string) bool { c.Endpoint.URL = v; return true }},
	"api-key": {expected: "a reference such as '${secret:NAME}'; store the key with weir secret set NAME", set: func(c *predict.Config, v string) bool {
		c.Endpoint.Headers = map[string]string{"Authorization": "Bearer " + v}
		return secrets.HasRef(v)
	}},
	"model": parameter("", "model", "a name", func(v string) (any, bool) { return v, v != "" }),
	"retry-num": {expected: "an integer from 0 to 999", set: func(c *predict.Config, v string) bool {
		n, err := strconv.Atoi(v)
		c.Endpoint.Attempts = n + 1
		return err == nil && n >= 0 && n < endpoint.MaxAttempts
	}},
	"rate-limit": {expected: "a rate such as '100/s' or '600/m'", set: func(c *predict.Config, v string) (ok bool) {
		c.Endpoint.RateLimit, ok = pipelinespec.ParseRateLimit(v)
		return ok
	}},
	"ca": {set: func(c *predict.Config, v string) bool { c.Endpoint.CA = v; return true }},

	"system-prompt":         {task: predict.Completion, set: func(c *predict.Config, v string) bool { c.SystemPrompt = v; return true }},
	"temperature":           parameter(predict.Completion, "temperature", "a number", finiteNumber),
	"top-p":                 parameter(predict.Completion, "top_p", "a number", finiteNumber),
	"presence-penalty":      parameter(predict.Completion, "presence_penalty", "a number", finiteNumber),
	"max-tokens":            parameter(predict.Completion, "max_tokens", "an integer", wholeNumber),
	"max-completion-tokens": parameter(predict.Completion, "max_completion_tokens", "an integer", wholeNumber),
	"seed":                  parameter(predict.Completion, "seed", "an integer", wholeNumber),
	"stop":                  parameter(predict.Completion, "stop", "", func(v string) (any, bool) { return strings.Split(v, ","), true }),
	"n":                     {task: predict.Completion, expected: "'1'", set: oneOf("1")},
	"response-format": parameter(predict.Completion, "response_format", "'text' or 'json_object'", func(v string) (any, bool) {
		v = strings.ToLower(v)
		return map[string]string{"type": v}, v == "text" || v == "json_object"
	}),
	"allow-truncation": {task: predict.Completion, expected: "'true' or 'false'", set: func(c *predict.Config, v string) bool {
		c.RejectTruncated = c.RejectTruncated && strings.EqualFold(v, "false")
		return c.RejectTruncated || strings.EqualFold(v, "true")
	}},
	"dimension": parameter(predict.Embedding, "dimensions", "an integer", wholeNumber),
}, func(set accessOption) modelOption {
	return modelOption{set: func(c *predict.Config, v string) bool { set(&c.Endpoint, v); return true }}
})

var predictSettings = map[string]modelOption{
	"async":       {expected: "'true' or 'false'", set: oneOf("true", "false")},
	"output-mode": {expected: "'ORDERED' or 'ALLOW_UNORDERED'", set: oneOf("ordered", "allow_unordered")},
	"max-concurrent-operations": {expected: "an integer from 1 to 4096", set: func(c *predict.Config, v string) bool {
		n, err := strconv.Atoi(v)
		c.Endpoint.Concurrency = n
		return err == nil && n >= 1 && n <= endpoint.MaxConcurrency
	}},
	"timeout": {expected: "a duration such as '30 s'", set: func(c *predict.Config, v string) bool {
		d, ok := duration.ParseSQL(v)
		c.Endpoint.TimeoutMs, c.Endpoint.RetryTimeoutMs = d.Milliseconds(), d.Milliseconds()
		return ok && d >= time.Millisecond
	}},
}

func oneOf(allowed ...string) func(*predict.Config, string) bool {
	return func(_ *predict.Config, v string) bool { return slices.Contains(allowed, strings.ToLower(v)) }
}

// parameter returns an option that becomes a field of the request.
func parameter(task predict.Task, field, expected string, parse func(string) (any, bool)) modelOption {
	return modelOption{task, expected, func(c *predict.Config, v string) bool {
		value, ok := parse(v)
		encoded, err := json.Marshal(value)
		c.Parameters[field] = encoded
		return ok && err == nil
	}}
}

func finiteNumber(v string) (any, bool) {
	n, err := strconv.ParseFloat(v, 64)
	return n, err == nil && !math.IsNaN(n) && !math.IsInf(n, 0)
}

func wholeNumber(v string) (any, bool) {
	n, err := strconv.ParseInt(v, 10, 64)
	return n, err == nil
}

func applyModelOptions(c *predict.Config, known map[string]modelOption, given []syntax.Option) *syntax.Error {
	for i, o := range given {
		option, ok := known[o.Key]
		switch {
		case !ok:
			return refuse(o, nearest.Suggest(o.Key, slices.Sorted(maps.Keys(known))), "model %s: option '%s' is not supported", c.Model, o.Key)
		case slices.ContainsFunc(given[:i], func(earlier syntax.Option) bool { return earlier.Key == o.Key }):
			return refuse(o, "remove the duplicate option", "model %s: duplicate option '%s'", c.Model, o.Key)
		case option.task != "" && option.task != c.Task:
			return refuse(o, "remove the option", "model %s: option '%s' applies only to %s models", c.Model, o.Key, option.task)
		case secrets.HasRef(o.Value) && !slices.Contains([]string{"api-key", "endpoint", "ca"}, o.Key) && !strings.HasPrefix(o.Key, oauthPrefix):
			return refuse(o, "use a literal value", "model %s: option '%s' cannot reference a secret", c.Model, o.Key)
		case !option.set(c, o.Value):
			return refuse(o, "expected "+option.expected, "model %s: invalid value for option '%s'", c.Model, o.Key)
		}
	}
	return nil
}

// createModel declares a model for the rest of the script.
func (r *reader) createModel(s *syntax.CreateModel) *syntax.Error {
	name := s.Name.Text
	if r.models[name] != nil && !s.Replace {
		if s.IfMissing {
			return nil
		}
		return refuse(s.Name, "choose another name", "model %s already exists", name)
	}
	declare := remoteModel
	if _, isLocal := s.LocalModule(); isLocal {
		declare = r.localModel
	}
	model, err := declare(s)
	if err != nil {
		return err
	}
	if r.models == nil {
		r.models = map[string]*query.Model{}
	}
	r.models[name] = model
	return nil
}

// remoteModel declares a model that a server evaluates.
func remoteModel(s *syntax.CreateModel) (*query.Model, *syntax.Error) {
	name := s.Name.Text
	task, output, err := modelSignature(s)
	if err != nil {
		return nil, err
	}
	c := predict.Config{Model: name, Task: task, Parameters: map[string]json.RawMessage{}, Endpoint: endpoint.Config{TimeoutMs: modelTimeout.Milliseconds()}}
	if task == predict.Completion {
		c.SystemPrompt, c.RejectTruncated = defaultSystemPrompt, true
	}
	if err := applyModelOptions(&c, modelOptions, s.Options); err != nil {
		return nil, err
	}
	has := func(keys ...string) bool {
		return slices.ContainsFunc(s.Options, func(o syntax.Option) bool { return slices.Contains(keys, o.Key) })
	}
	if has("max-tokens", "max-completion-tokens") && !has("allow-truncation") { // the script requests the truncation
		c.RejectTruncated = false
	}
	for _, required := range []string{"provider", "endpoint", "model"} {
		if !has(required) {
			return nil, refuse(s.Name, "", "model %s is missing the '%s' option", name, required)
		}
	}
	path := map[predict.Task]string{predict.Completion: "/chat/completions", predict.Embedding: "/embeddings"}[task]
	if url, _, _ := strings.Cut(c.Endpoint.URL, "?"); !strings.HasSuffix(strings.TrimRight(url, "/"), path) && !strings.HasSuffix(url, "}") {
		return nil, refuse(s.Name, "use a URL such as https://HOST/v1"+path, "model %s returns %s, so its endpoint must end with %s", name, output.Type.Plain(), path)
	}
	return &query.Model{Name: name, At: s.Name.Span, Output: output, Configure: func(settings []syntax.Option) (predict.Config, *syntax.Error) {
		call := c
		err := applyModelOptions(&call, predictSettings, settings)
		return call, err
	}}, nil
}

// modelSignature checks a model's columns and derives its task from the output type.
func modelSignature(s *syntax.CreateModel) (task predict.Task, output query.Field, err *syntax.Error) {
	input, err := scalar.Type(s.Input[0].Type)
	if err != nil {
		return "", output, err
	}
	if len(s.Input) != 1 || !input.Kind.Text() {
		return "", output, refuse(s.Input[0], "use INPUT (text STRING); to pass several values, concatenate them in the query", "the input of model %s must be one STRING column", s.Name.Text)
	}
	output.Name = s.Output[0].Name.Text
	if output.Type, err = scalar.Type(s.Output[0].Type); err != nil {
		return "", output, err
	}
	switch t := output.Type; {
	case len(s.Output) == 1 && t.Plain() == "STRING":
		task = predict.Completion
	case len(s.Output) == 1 && t.Kind == sqltype.Array && t.Elem.Kind == sqltype.Float:
		element := t.Elem.Null()
		task, output.Type.Elem = predict.Embedding, &element
	default:
		return "", output, refuse(s.Output[0], "use STRING for chat completions, or ARRAY<FLOAT> for embeddings", "the output of model %s must be one STRING or ARRAY<FLOAT> column", s.Name.Text)
	}
	output.Type = output.Type.Null()
	return task, output, nil
}

func (l *lowering) predict(r *query.Relation, op *query.Predict) *place {
	c := op.Config
	in := l.one(op.In, l.relation(op.In), "all")
	result := r.Columns[len(r.Columns)-1:]
	out := in.with(result)
	c.Column, c.As = in.names[op.Column], out.names[result[0].ID]
	out.from = l.add(predict.Kind, c, []string{in.from}, []string{in.names[""]}, 0)
	l.noteCalls(out.from, writtenCall{site: op.Site, function: "ML_PREDICT"})
	delete(out.names, "")
	for i := range l.file.Operators {
		if o := &l.file.Operators[i]; o.Name.Value == out.from {
			o.Pos = l.pos(op.Model.At)
		}
	}
	return out
}
