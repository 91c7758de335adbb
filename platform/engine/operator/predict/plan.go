// Package predict is the native operator for ML_PREDICT. It sends each row's text to a model server with an
// OpenAI-compatible API, and emits the rows in their input order with the prediction as an additional column.
//
// All rows have the same key, so one task holds the whole queue and the model's limits are exact. The queue is in memory,
// and each barrier writes its changes to keyed state, so a checkpoint never waits for the model.
package predict

import (
	"encoding/json"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/native"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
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
	Column       string `json:"column"`
	As           string `json:"as"`
	SystemPrompt string `json:"system_prompt,omitempty"`
	// Parameters are the fields of each request's body, apart from the input.
	Parameters map[string]json.RawMessage `json:"model_parameters"`
	// Endpoint is stored as "options", because lineage ignores that field: a new key or limit keeps the state.
	Endpoint endpoint.Config `json:"options"`
}

// The state of the only key:
//
//	queue: | sequence number 8 | -> | event time 8 | origin length 4 | row length 4 | origin | packed row | prediction |
//	origin: | sequence 8 | partition 4 | row 4 | topic |
//
// The origin is empty if it is unknown, and the prediction is empty until it arrives.
const queueState state.ID = 0

// Plan validates a configuration against the input.
func Plan(raw json.RawMessage, inputs []native.Input, key []string) (native.Plan, error) {
	var c Config
	if err := native.Decode(raw, &c); err != nil {
		return native.Plan{}, err
	}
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
	return native.Plan{Config: c, Output: out, Key: [][]string{key}, State: []jobgraph.State{
		{Name: "queue", Kind: "map", Form: "hosted", Codec: "predict " + string(c.Task), Value: in.String()},
	}}, nil
}
