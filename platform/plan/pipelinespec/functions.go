package pipelinespec

import (
	"encoding/json"
	"time"
)

// Functions configures the stateful functions of a pipeline: the function types that its modules provide, and their
// ingresses and egresses.
type Functions struct {
	Modules     []Text        `json:"Modules"`     // defaults to the pipeline's
	Types       []Text        `json:"Types"`       // defaults to all types of the modules
	Parallelism int           `json:"Parallelism"` // defaults to the pipeline's
	Errors      Policy        `json:"Errors"`
	CallTimeout time.Duration `json:"CallTimeout"` // per function call; 0 selects the default
	MemoryMiB   int           `json:"MemoryMiB"`   // per instance; 0 selects the default
	Config      []TypeConfig  `json:"Config"`
	Ingress     []Ingress     `json:"Ingress"`
	Egress      []Egress      `json:"Egress"`
	HTTP        HTTP          `json:"HTTP"`
	Remote      []Remote      `json:"Remote"`
	Pos         Pos           `json:"Pos"`

	WorkflowRetention time.Duration `json:"WorkflowRetention,omitempty"` // of results and idempotency keys; 0 selects the default
}

// Remote configures functions that use the StateFun protocol and run on an HTTP server or in a module.
type Remote struct {
	Types       []Text        `json:"Types"` // each a type, or namespace/*
	URL         Text          `json:"URL"`
	Module      Text          `json:"Module"`      // replaces the URL and all connection settings
	MaxBatch    int           `json:"MaxBatch"`    // messages per request; 0 selects the default
	MaxInFlight int           `json:"MaxInFlight"` // concurrent requests per task; 0 selects the default
	CallTimeout time.Duration `json:"CallTimeout"` // per call, including retries; 0 selects the default
	// The timeouts for each phase of an attempt. Zero selects the default.
	ConnectTimeout time.Duration `json:"ConnectTimeout"`
	WriteTimeout   time.Duration `json:"WriteTimeout"`
	ReadTimeout    time.Duration `json:"ReadTimeout"`
	H2C            bool          `json:"H2C"`
	TLS            ClientTLS     `json:"TLS"`
	Pos            Pos           `json:"Pos"`
	// Endpoint names an endpoint of the pipeline, which replaces URL and TLS. Path is appended to its URL.
	Endpoint Text `json:"Endpoint,omitzero"`
	Path     Text `json:"Path,omitzero"`
	// WaitForCheckpoint delays each HTTP request until a checkpoint has stored its batch. Nil selects the endpoint's setting, or true.
	WaitForCheckpoint *bool `json:"WaitForCheckpoint,omitzero"`
	GRPC              bool  `json:"GRPC,omitzero"`
}

// ClientTLS holds the TLS settings of a client, including the paths of its certificate files.
type ClientTLS struct {
	CAFile     Text `json:"CAFile"`
	CertFile   Text `json:"CertFile"`
	KeyFile    Text `json:"KeyFile"`
	ServerName Text `json:"ServerName"`
	Insecure   bool `json:"Insecure"` // skips certificate verification
}

// HTTP specifies the servers to which functions may send HTTP requests.
type HTTP struct {
	Allow       []Text `json:"Allow"`
	MaxInFlight int    `json:"MaxInFlight"` // concurrent requests per task; 0 selects the default
	// SendUncommitted sends requests with side effects before a checkpoint has stored them.
	SendUncommitted bool `json:"SendUncommitted,omitzero"`
}

// TypeConfig is the configuration that a module receives for one function type.
type TypeConfig struct {
	Type   Text            `json:"Type"`
	Config json.RawMessage `json:"Config,omitempty"`
}

// Ingress converts the records of a topic, a connector or an operator to messages.
type Ingress struct {
	Name      Text            `json:"Name"` // defaults to the topic's name
	Topic     Text            `json:"Topic"`
	Connector Text            `json:"Connector,omitzero"` // instead of Topic; configured by Options
	Input     Text            `json:"Input,omitzero"`     // instead of Topic: the source or operator whose rows become messages
	To        []Text          `json:"To"`                 // types
	Field     Text            `json:"Field"`              // the JSON field with the ID; defaults to the record's key
	Typename  Text            `json:"Typename"`
	Wrap      bool            `json:"Wrap"`
	Start     Text            `json:"Start"`
	Errors    Policy          `json:"Errors"`
	Options   json.RawMessage `json:"Options,omitempty"` // of the connector
	Places    Places          `json:"Places,omitempty"`  // of the options of Connector
	Pos       Pos             `json:"Pos"`
}

// Egress passes the records that functions send to it to a topic, a connector or downstream operators.
type Egress struct {
	ID        Text            `json:"ID"` // namespace/name
	Topic     Text            `json:"Topic"`
	Connector Text            `json:"Connector,omitzero"` // instead of Topic; configured by Options
	Output    Text            `json:"Output,omitzero"`    // instead of Topic: the name by which operators and sinks read the records
	Columns   Text            `json:"Columns,omitzero"`   // of Output
	Guarantee Text            `json:"Guarantee"`
	Options   json.RawMessage `json:"Options,omitempty"`
	Places    Places          `json:"Places,omitempty"` // of the options of Connector
	Pos       Pos             `json:"Pos"`
}
