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
	"github.com/weirstream/weir/platform/engine/operator/support/quota"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
	"github.com/weirstream/weir/wasmhost"
)

// Kind is the operator's name in job graphs.
const Kind = "udf"

// Limits of calls.
const (
	MaxRowsPerCall  = 4096
	MinRowsPerCall  = 16
	firstRows       = 512
	waryCalls       = 64               // do not grow after one was too much
	TargetCallTime  = time.Millisecond // what cuts aim at
	aimBytesPerCall = 1 << 20
	CallTimeout     = time.Second
	MaxFirings      = 1024 // per call
)

// Config is the operator's part of a job graph.
type Config struct {
	Module   string          `json:"module" lineage:"code"` // digest
	Function string          `json:"function" lineage:"identity"`
	Config   json.RawMessage `json:"config,omitempty"` // the function's own
	// Address is the type of a stateful function: its outputs get the caller's columns.
	Address string `json:"address,omitempty"`
	// Broadcast: the operator handles the function's broadcast inputs, and no others.
	Broadcast bool `json:"broadcast,omitempty" lineage:"identity"`
	// DeadLetters: refused rows go to the output after the function's own; otherwise they fail the job.
	DeadLetters bool `json:"dead_letters,omitempty"`
	// CallTimeoutMs and MemoryPages override the defaults.
	CallTimeoutMs int64  `json:"call_timeout_ms,omitempty"`
	MemoryPages   uint32 `json:"memory_pages,omitempty"`
	// Timers are the names of the function's timers by the number under which they are stored, where
	// that is not the function's own; empty for one that it has no more.
	Timers []string `json:"timers,omitempty"`
	// Canary: all this is for some of the keys only.
	Canary *Canary `json:"canary,omitempty"`
	// Endpoints are the endpoints that the function declares, by name.
	Endpoints map[string]endpoint.Config `json:"endpoints,omitempty"`
	// SeparateCalls is set for a scalar function with endpoints whose equal calls must not share a result.
	SeparateCalls bool `json:"separate_calls,omitempty"`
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

// Modules gives compiled modules by digest.
type Modules interface {
	Module(ctx context.Context, digest string) (*wasmhost.Module, *manifest.Manifest, error)
	// Assets are those of the module's bundle.
	Assets(ctx context.Context, digest string) ([]frame.Asset, error)
}

// UserMetrics takes metrics that a function reports; any goroutine.
type UserMetrics interface {
	Metric(pipelineUID, operator string, gauge bool, name string, value float64)
}

// Deps is what the operator needs from its server.
type Deps struct {
	Modules Modules
	Metrics UserMetrics     // nil: dropped
	Quotas  *quota.Accounts // nil: no limits
	Trials  *Trials         // nil: each task has its own trial
	// Endpoints returns the environment of endpoint clients for the pipeline that ctx identifies.
	Endpoints func(ctx context.Context) endpoint.Env
	// BeforeCall, if set, may look at the instance before every call or close it,
	// as tests do: the host may replace an instance between any two calls.
	BeforeCall func(*wasmhost.Instance) error
	Residency  Residency
}

// UserError is a failure that only the user can mend: it fails the job.
type UserError struct {
	Text   string
	Canary bool // the new code of a canary is to blame
}

func (e *UserError) Error() string { return e.Text }

// UserFault marks the error for whoever decides about restarts.
func (e *UserError) UserFault() bool { return true }

// trapOf finds the report of a call that ended badly.
func trapOf(err error) (*wasmhost.Trap, bool) {
	var t *wasmhost.Trap
	ok := errors.As(err, &t)
	return t, ok
}
