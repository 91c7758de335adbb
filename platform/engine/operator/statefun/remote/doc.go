// Package remote is the operator that runs functions which speak StateFun's
// protocol: behind an endpoint over HTTP, or in a module. Messages wait in keyed state
// until the reply that they are part of has been applied; one request is under
// way for an address, and any number of addresses go on beside it. An address
// whose calls fail is set aside, and keeps nobody up. It must not know how
// messages travel, nor how a module's file is written.
package remote

import (
	"slices"
	"time"

	"github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Kind is the operator's name in job graphs.
const Kind = "remote"

// Config is the operator's part of a job graph. Each input is of functions.Message
// with the key id; output 0 is of functions.Sent, output 1 of functions.Egress,
// and output 2 takes dead letters, if there are any.
type Config struct {
	Endpoint endpoint.Config `json:"endpoint"`
	// Module, if it names one, stands for the endpoint; MaxInFlight then means nothing.
	Module udf.Config `json:"module,omitzero"`
	// MaxBatch is how many messages go with one request; 0: DefaultBatch.
	MaxBatch int `json:"max_batch,omitempty"`
	// MaxInFlight is how many requests a task has under way; 0: DefaultInFlight.
	MaxInFlight int `json:"max_in_flight,omitempty"`
	// WaitForCheckpoint delays each request until a checkpoint has stored its batch.
	WaitForCheckpoint bool `json:"wait_for_checkpoint,omitempty"`
	// DeadLetters: what is dropped from quarantine, or finds no room there, goes to output 2.
	DeadLetters bool `json:"dead_letters,omitempty"`
	// Places, if there are any, stand for the fields above but the last: the state of the
	// types is in one operator, and they are in several places. Builds that do not know
	// this field refuse the empty endpoint.
	Places []Place `json:"places,omitempty"`
	// Keeps are types, or NAMESPACE/*, that nothing calls now. Their state is here for
	// when they come back.
	Keeps []string `json:"keeps,omitempty"`
}

// Place has the functions of some types. Its fields are those of Config.
type Place struct {
	Types       []string        `json:"types,omitempty"` // NAMESPACE/NAME or NAMESPACE/*; none: all that there are
	Endpoint    endpoint.Config `json:"endpoint"`
	Module      udf.Config      `json:"module,omitzero"`
	MaxBatch    int             `json:"max_batch,omitempty"`
	MaxInFlight int             `json:"max_in_flight,omitempty"`

	WaitForCheckpoint bool `json:"wait_for_checkpoint,omitempty"`
}

// places are those of the configuration, however it is written.
func (c *Config) places() []Place {
	if len(c.Places) > 0 {
		return c.Places
	}
	return []Place{{Endpoint: c.Endpoint, Module: c.Module, MaxBatch: c.MaxBatch, MaxInFlight: c.MaxInFlight, WaitForCheckpoint: c.WaitForCheckpoint}}
}

// WaitsForCheckpoints reports whether any requests wait for checkpoints.
func (c *Config) WaitsForCheckpoints() bool {
	return slices.ContainsFunc(c.places(), func(p Place) bool { return p.WaitForCheckpoint })
}

// Limits of remote functions.
const (
	DefaultBatch    = 1000
	DefaultInFlight = 256
	MaxInFlight     = 4096
	// MaxRequestBytes is where a batch is cut, however few messages it has.
	MaxRequestBytes = 4 << 20
	// MaxFlyingBytes is how large the requests under way may be together before no
	// further one is made.
	MaxFlyingBytes = 128 << 20
	// MaxMailBytes is what may wait in a task before it takes nothing more from outside.
	MaxMailBytes = 64 << 20
	// MaxQuarantinedBytes is what may wait in a task for addresses in quarantine;
	// more becomes dead letters.
	MaxQuarantinedBytes = 16 << 20
	// FirstProbe is when an address in quarantine is tried again by itself; the
	// pause doubles up to LastProbe.
	FirstProbe = 10 * time.Second
	LastProbe  = 5 * time.Minute
	// MaxStates is how many states a function may declare.
	MaxStates = 256
)

// The states of an address.
const (
	stateMail       state.ID = iota // number (8 bytes, big-endian) -> message
	stateStatus                     // see status
	stateValues                     // a state's name -> its value
	stateQuarantine                 // why and since when; absent: it is not there
)

// Names of states that others read.
const (
	MailState       = "mail"
	ValuesState     = "values"
	QuarantineState = "quarantine"
)

// States describes them for the job graph.
func States() []jobgraph.State {
	return []jobgraph.State{
		{Name: MailState, Kind: "map", Form: "hosted", Codec: "bytes", Version: 1},
		{Name: "status", Kind: "value", Form: "framed", Codec: "bytes", Version: 1},
		{Name: ValuesState, Kind: "map", Form: "hosted", Codec: "bytes", Version: 1},
		{Name: QuarantineState, Kind: "value", Form: "framed", Codec: "json", Version: 1},
	}
}

// The timers of an address.
const (
	timerMail   = 0 // event time, always past: it has mail
	timerExpiry = 1 // processing time: a state ends
	timerProbe  = 2 // processing time: try again
)
