// Package udf runs the functions of Wasm modules. It has three layers:
//
//	Operator, Calc, Mapper, Folders    what the engine calls
//	modes                              driver, canary, keeper, replica, awaiter, workflowHost
//	runner                             calls one function of one module
//
// The runner splits rows and timers into calls, lends the function the state of their keys, applies the effects, and
// isolates the row that crashes a call. A mode decides what to run and when, and adapts its runners through their hooks.
// To add a mode, write such a type: the runner does not know the modes. See ADR 134.
package udf

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/store/modules/onnx"
	"github.com/weirstream/weir/wasmhost"
)

// Kind is the operator's name in job graphs.
const Kind = "udf"

// Limits of calls.
const (
	MaxRowsPerCall  = 4096
	MinRowsPerCall  = 16
	firstRows       = 512
	waryCalls       = 64               // calls that do not grow after one has exceeded a limit
	TargetCallTime  = time.Millisecond // the duration for which calls are sized
	aimBytesPerCall = 1 << 20
	CallTimeout     = time.Second
	MaxFirings      = 1024 // per call
)

// Config is the operator's part of a job graph.
type Config struct {
	Module   string          `json:"module" lineage:"code"` // digest
	Function string          `json:"function" lineage:"identity"`
	Config   json.RawMessage `json:"config,omitempty"` // the function's own configuration
	// Address is the type of a stateful function, whose outputs get the caller's columns.
	Address string `json:"address,omitempty"`
	// Broadcast is set if the operator handles only the function's broadcast inputs.
	Broadcast bool `json:"broadcast,omitempty" lineage:"identity"`
	// DeadLetters sends rejected rows to the output after the function's own outputs. Otherwise they fail the job.
	DeadLetters bool `json:"dead_letters,omitempty"`
	// CallTimeoutMs and MemoryPages override the defaults.
	CallTimeoutMs int64  `json:"call_timeout_ms,omitempty"`
	MemoryPages   uint32 `json:"memory_pages,omitempty"`
	// Timers lists the names of the function's timers by stored number, if those numbers differ from the function's own.
	// The name of a timer that the function no longer declares is empty.
	Timers []string `json:"timers,omitempty"`
	// Canary, if set, restricts this configuration to a subset of the keys.
	Canary *Canary `json:"canary,omitempty"`
	// Endpoints are the endpoints that the function declares, by name.
	Endpoints map[string]endpoint.Config `json:"endpoints,omitempty"`
	// SeparateCalls is set for a scalar function with endpoints whose equal calls must not share a result.
	SeparateCalls bool `json:"separate_calls,omitempty"`
	// Model is set if the module is an ONNX model, which has no functions.
	Model *ModelColumns `json:"model,omitempty"`
	// Workflow is set if the function is a workflow.
	Workflow bool `json:"workflow,omitempty"`
	// The remaining fields are set only for a workflow of ABI 1.6; see workflow.Options.
	Workflows     []string `json:"workflows,omitempty" lineage:"tuning"`
	DiscardFailed bool     `json:"discard_failed,omitempty" lineage:"tuning"`
	RetentionMs   int64    `json:"retention_ms,omitempty" lineage:"tuning"`
	Signals       []string `json:"signals,omitempty" lineage:"tuning"` // lets the API reject others
}

func (c *Config) text() json.RawMessage {
	b, err := json.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("udf: cannot encode the configuration: %v", err))
	}
	return b
}

// Modules provides compiled modules by digest.
type Modules interface {
	Module(ctx context.Context, digest string) (*wasmhost.Module, *manifest.Manifest, error)
	// Assets returns the assets of the module's bundle.
	Assets(ctx context.Context, digest string) ([]frame.Asset, error)
	// Model returns an asset of a module as a model, or the module itself if asset is empty.
	Model(ctx context.Context, digest, asset string) (*onnx.Model, error)
}

// UserMetrics receives the metrics that a function reports. It must be safe for concurrent use.
type UserMetrics interface {
	// Metric takes a value. Its kind is abi.MetricCounter, abi.MetricGauge or abi.MetricHistogram.
	Metric(pipelineUID, operator string, kind int, name string, value float64)
}

// Deps contains the operator's dependencies on its server.
type Deps struct {
	Modules Modules
	Metrics UserMetrics     // if nil, metrics are dropped
	Quotas  *quota.Accounts // if nil, there are no limits
	Trials  *Trials         // if nil, each task has its own trial
	// Endpoints returns the environment of endpoint clients for the pipeline that ctx identifies.
	Endpoints func(ctx context.Context) endpoint.Env
	// Processes is like Endpoints, for functions that run in a process of the user. It is nil where those must not be called.
	Processes func(ctx context.Context) endpoint.Env
	// Secret provides the secrets in configurations. It can be nil.
	Secret FindSecret
	// BeforeCall, if set, can inspect or close the instance before every call. Tests close it, because the host may
	// replace an instance between any two calls.
	BeforeCall func(*wasmhost.Instance) error
	Residency  Residency
}

// UserError is an error that only the user can fix. It fails the job.
type UserError struct {
	Text   string
	Canary bool // the new code of a canary caused the error
}

func (e *UserError) Error() string { return e.Text }

// UserFault marks the error as the user's fault for the restart policy.
func (e *UserError) UserFault() bool { return true }

// trapOf returns the trap of a failed call, if err contains one.
func trapOf(err error) (*wasmhost.Trap, bool) {
	var t *wasmhost.Trap
	ok := errors.As(err, &t)
	return t, ok
}
