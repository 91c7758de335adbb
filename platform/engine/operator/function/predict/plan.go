// Package predict is the native operator for ML_PREDICT. It sends each row's text to a model server with an
// OpenAI-compatible API, and emits the rows in their input order with the prediction as an additional column.
package predict

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
)

// Kind identifies the operator in job graphs.
const Kind = "predict"

// Task is what a model does.
type Task string

// The tasks.
const (
	Completion Task = "completion" // returns a string
	Embedding  Task = "embedding"  // returns a list of float32
)

// Config is the operator's configuration in a job graph.
type Config struct {
	Model        string `json:"model"` // the name in the script
	Task         Task   `json:"task"`
	Column       string `json:"column" lineage:"column"`
	As           string `json:"as" lineage:"result"`
	SystemPrompt string `json:"system_prompt,omitempty" lineage:"code"`
	// RejectTruncated makes a completion that reaches its token limit a row error.
	RejectTruncated bool `json:"reject_truncated,omitempty" lineage:"tuning"`
	// Parameters are the fields of each request's body, apart from the input.
	Parameters map[string]json.RawMessage `json:"model_parameters" lineage:"code"`
	// Endpoint is stored as "options", because lineage ignores that field: a new key or limit keeps the state.
	Endpoint endpoint.Config `json:"options" lineage:"tuning"`
}

// Plan validates a configuration against the input.
func Plan(c Config, inputs []native.Input, key []string) (native.Plan, error) {
	if len(inputs) != 1 || len(key) == 0 || inputs[0].Changelog {
		return native.Plan{}, native.Refuse("", "ML_PREDICT requires one append-only input and a key")
	}
	in := inputs[0].Schema
	if i := in.Index(c.Column); i < 0 || in.Fields[i].Type.Kind != schema.Utf8 {
		return native.Plan{}, native.Refuse("", "the input of model %s must be a string column", c.Model)
	}
	types := map[Task]string{Completion: "utf8?", Embedding: "list<float32?>?"}
	result, err := schema.ParseType(types[c.Task])
	if err != nil {
		return native.Plan{}, native.Refuse("", "unknown task %q", c.Task)
	}
	out, err := schema.New(append(slices.Clone(in.Fields), schema.Field{Name: c.As, Type: result})...)
	if err != nil {
		return native.Plan{}, native.Refuse("", "%v", err)
	}
	return native.Plan{Config: c, Output: out, Key: [][]string{key}, State: rowqueue.States("predict "+string(c.Task), in)}, nil
}

// Derive implements native.Deriver.
func (Config) Derive(o *native.Operator, out *native.Stream) {
	out.Times = o.Input(0).Times
}
