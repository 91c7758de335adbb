package cli

import (
	"context"
	"io"
	"time"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/auth/tlsfiles"
	"github.com/weirstream/weir/platform/protocol/signin"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/tools/runtimes"
	"github.com/weirstream/weir/raftmeta"
	"github.com/weirstream/weir/wasmhost/profile"
)

// Local runs what needs more than the API: servers and jobs in this process.
// The main package fills it in; a nil function makes its command refuse.
type Local struct {
	RunServer  func(ctx context.Context, o ServerOptions) error
	RunWorker  func(ctx context.Context, o WorkerOptions) error
	RunDev     func(ctx context.Context, o DevOptions) error
	RunBounded func(ctx context.Context, o RunOptions) error
	RunTest    func(ctx context.Context, o TestOptions) error
	// OpenProject plans the pipelines of a project for its tests.
	OpenProject func(ctx context.Context, o ProjectTestOptions) (ProjectTester, error)
	// Replay makes recorded calls again by a module's file.
	Replay func(ctx context.Context, file, module string, tell func(Replayed)) error
	// Declared gives the pipeline that a module declares for itself.
	Declared func(ctx context.Context, path string) ([]byte, error)
	// Manifest returns the manifest of a module file as JSON.
	Manifest func(ctx context.Context, path string) ([]byte, error)
	// InstallRuntime builds a script runtime and returns its path.
	InstallRuntime func(ctx context.Context, r runtimes.Runtime, progress func(step string)) (string, error)
	// Remains and Recover open the data folder of a controller that does not run.
	Remains func(dataDir string) (raftmeta.Remains, error)
	Recover func(dataDir, id string) (raftmeta.Remains, error)
	// Repair lists the damaged streams of a server that does not run, and repairs them unless dryRun is set.
	Repair  func(dataDir string, dryRun bool) ([]RepairedStream, error)
	RunDemo func(ctx context.Context, o DemoOptions) error
	Demos   []string // that RunDemo knows
	// Connectors are those that this program has.
	Connectors []connector.Connector
	// RunNexmark measures queries one after the other, and tells of each.
	RunNexmark func(ctx context.Context, o NexmarkOptions) error
	Nexmark    []string // queries that RunNexmark knows
}

// Durability says when the embedded log syncs to disk.
type Durability string

// Interval survives the death of the process, and loses at most the last sync
// interval on a power cut; Strict loses nothing.
const (
	Interval Durability = "interval"
	Strict   Durability = "strict"
)

// DefaultEagerMiB is the default of --eager-restore.
const DefaultEagerMiB = 64

// DefaultCacheMiB is the default of --blob-cache.
const DefaultCacheMiB = 4096

// NATSLogin is how a process shows an outside NATS who it is.
type NATSLogin struct {
	File string         // credentials, an nkey's seed, or one line like Text
	Text string         // USER:PASSWORD or a token
	TLS  tlsfiles.Files // the authorities of its certificate, and one of the process's own
}

// ServerOptions are the flags of `weir server`.
type ServerOptions struct {
	DataDir     string
	Listen      string // host:port of the one HTTP port; port 0 picks one
	Postgres    string // where Postgres's clients are answered; empty: nowhere
	Auth        auth.Mode
	PlainHTTP   bool // an open port without TLS is wanted
	TLS         tlsfiles.Files
	FirstTokens string // file with the tokens of a new cluster; empty: it makes an admin's
	SecretsKey  string // file of the key of secrets; empty: one in DataDir
	Durability  Durability
	NATSURL     string // an outside NATS instead of the embedded one
	NATSDomain  string // its JetStream domain
	NATSLogin   NATSLogin
	LogBytes    uint64 // most that topics may take of the embedded one's disk; 0: what is free, but for a reserve
	// NATSSyncsAlways declares that the external NATS servers sync every write.
	NATSSyncsAlways   bool
	NATSListen        string // where the embedded NATS takes outside clients; empty: nowhere
	NATSPeers         []string
	NATSClusterListen string
	BlobURL           string // object storage instead of a folder; empty: DataDir/blobs
	NodeID            string
	RaftListen        string   // empty: in memory, this node is the only voter
	RaftTLS           bool     // Raft uses mutual TLS with the CAs of Trust
	RaftPeers         []string // id=host:port of every voter, this one included
	AwaitJoin         bool     // begin as a controller that the leader has yet to add
	Slots             int      // tasks that this worker may run; 0: enough for a laptop
	Roles             []string // none: all
	Join              []string // URLs of controllers, for a process that is none
	Advertise         string   // host:port where other processes reach Listen; empty: Listen itself
	EagerMiB          int      // of state that is loaded before a task reads
	Memory            MemoryLimits
	StateMiB          int // memory of all state on disk
	CacheMiB          int // disk for objects of a store that is far away
	CachePercent      int
	// SavepointInterval and SavepointRetention are the defaults of scheduled savepoints.
	SavepointInterval, SavepointRetention time.Duration
	// LetterAge and LetterBytes are how much a new topic of dead letters keeps; 0: all.
	LetterAge        time.Duration
	LetterBytes      uint64
	Trust            string // PEM file of the authorities of other processes' certificates
	SignIn           signin.Options
	CORSOrigins      []string
	ShareCredentials []string // namespaces
	LocalReads       bool
	Token            string // for a process that joins
	Pushing
	LogLevel  string // debug, info, warn, error
	LogFormat string // text, json
	Log       io.Writer
	// Ready is called once, when the server answers at url.
	Ready func(url string)
	Leaving
}

// Leaving is how a process with tasks and no catalog leaves its cluster.
type Leaving struct {
	Patience time.Duration   // how long others may take to take the tasks over
	Draining func(jobs int)  // is told how many jobs still have tasks here
	Abandon  <-chan struct{} // ends the wait
}

// Pushing is who gets the metrics and traces of a process without asking for them.
type Pushing struct {
	MetricsTo      []string
	MetricsEvery   time.Duration
	MetricsHeaders string // of what is sent by HTTP
	TracesTo       []string
	TracesShare    float64
}

// WorkerOptions are the flags of `weir worker`.
type WorkerOptions struct {
	ShareCredentials []string // namespaces
	Join             []string // URLs of controllers
	ID               string   // who it is across restarts; empty: made from the machine's name
	DataDir          string   // caches only; empty: a folder of the user's caches
	Listen           string
	Advertise        string // host:port where other processes reach Listen; empty: Listen itself
	Auth             auth.Mode
	PlainHTTP        bool
	TLS              tlsfiles.Files // of its own port
	Trust            string         // PEM file of the authorities of other processes' certificates
	Token            string         // of the role worker
	NATSURL          string         // the log, if it is not where the controllers say
	NATSLogin        NATSLogin
	Slots            int
	EagerMiB         int
	Memory           MemoryLimits
	StateMiB         int
	CacheMiB         int
	CachePercent     int
	DiskBytes        uint64 // the size limit of DataDir; 0: none
	Pushing
	LogLevel  string
	LogFormat string
	Log       io.Writer
	// Ready is called once, when the worker has joined.
	Ready func(id, url string, slots int)
	Leaving
}

// DevOptions are the flags of `weir dev`.
type DevOptions struct {
	Dir      string // the project: a pipeline file and the module's source or .wasm
	Pipeline string // the pipeline file
	Build    string // a command that builds the module; empty: found out
	Listen   string
	Topics   []string // input topics to feed: NAME=FILE
	// Deploy, if set, applies a whole project to the server at a URL. Pipeline is then empty.
	Deploy func(ctx context.Context, url string) (DevProject, error)
	// Say, Output and Guest may be called by several goroutines.
	// Say takes what happens, in order: builds, applied revisions, errors.
	Say func(DevEvent)
	// Output takes one record of a sink's topic, as JSON.
	Output func(topic string, record []byte)
	// Guest takes one log line of the pipeline.
	Guest func(level, operator, text string)
	// Log takes the server's own log.
	Log io.Writer
}

// DemoOptions are what `weir demo` shows, and where.
type DemoOptions struct {
	Name     string // empty: the default demo
	Listen   string // empty: the default port if it is free
	Out, Log io.Writer
}

// NexmarkOptions are the flags of `weir bench nexmark`.
type NexmarkOptions struct {
	Queries     []string
	Events      uint64
	State       string // memory or disk
	Parallelism int
	Profile     string // where CPU profiles go, each with the name of its query behind it; empty: nowhere
	Tell        func(NexmarkResult)
}

// NexmarkResult is what a query took.
type NexmarkResult struct {
	Query   string
	Events  uint64
	Elapsed time.Duration
	CPU     time.Duration // of the whole process
	Making  time.Duration // what of it went into making the events

	Checkpoints uint64
}

// DevStep is a step of `weir dev`.
type DevStep string

// The steps in the order in which an edit goes through them.
const (
	DevServing   DevStep = "serving" // the API and the console answer
	DevChanged   DevStep = "changed"
	DevCompiling DevStep = "compiling"
	DevBuilt     DevStep = "built"
	DevPushed    DevStep = "pushed"
	DevApplied   DevStep = "applied"
	DevReady     DevStep = "ready"  // what was applied runs
	DevSend      DevStep = "try"    // a command that sends a record
	DevFailed    DevStep = "failed" // the running revision goes on
)

// DevEvent is one thing that happened in `weir dev`.
type DevEvent struct {
	Step DevStep
	Text string
	Took time.Duration
}

// RunOptions are the flags of `weir run`: a pipeline over bounded input, in one
// process, until all of it is through.
type RunOptions struct {
	Pipeline string // path of the file; - is not allowed together with an input of -
	// Inputs and Outputs replace sources and sinks by name. Files are read and
	// written line by line in the format that the pipeline declares. The
	// name "" stands for the only source, or for all sinks without an output of
	// their own; dead letters go to DeadLettersSink only.
	Inputs  map[string]Stream
	Outputs map[string]Sink
	// WriteFiles exempts the file sinks of a SQL script from Outputs.
	WriteFiles bool
	// Modules are .wasm files by name, where the pipeline's own paths are not meant.
	Modules     map[string]string
	Parallelism int // 0: as the file says
	Log         io.Writer
	// Progress is called now and then with the records read so far; may be nil.
	Progress func(recordsIn, recordsOut uint64)
	// Profile, if set, receives the CPU profile of the functions when the run ends.
	Profile func(*profile.Profile)
}

// Stream is an input of `weir run`; the path - is standard input. Whoever opens
// it closes it. Compressed input (.gz) is decompressed.
type Stream struct {
	Path string
	Open func() (io.ReadCloser, error)
}

// Sink is an output of `weir run`. Writes are lines, each whole in one call,
// and come from one goroutine at a time.
type Sink struct {
	Path string
	W    io.Writer
}

// TestOptions asks for one case of `weir test`: a pipeline over given steps
// under virtual time, with parallelism 1, through the real module. Every source
// starts with no watermark; the steps happen one after the other; after the last
// the input ends, and event time goes to its end.
type TestOptions struct {
	Dir      string // the project; paths in the pipeline file are relative to it
	Pipeline string // path of the file
	Steps    []TestStep
	// Emit takes each output row in order. Line is valid during the call.
	Emit func(row TestRow)
	Log  io.Writer
}

// TestStep is one line of a case's input: a record, or a move of time.
type TestStep struct {
	// Source is a source's name, or the name of the function's input that it
	// feeds; empty: the only source.
	Source string
	// Record is the line as it stands, in the source's format; nil for a move of time.
	Record []byte
	// Header is the row of names above the record, in a file of CSV.
	Header string
	// Watermark and Clock move event time and processing time; the zero time does not.
	Watermark, Clock time.Time
	// End, on the last step, is the time after which functions' delayed messages
	// are not delivered; without one all are.
	End time.Time
	// Response, in JSON, describes how an endpoint answers from this step on.
	Response []byte
	// File and LineNumber say where the step stands, for errors.
	File       string
	LineNumber int
}

// DeadLettersSink is the name of the sink that dead letters come out of.
const DeadLettersSink = "dead_letters"

// TestRow is one output row of a test: a line of JSON and where it came out.
type TestRow struct {
	Sink     string // the sink's name
	Operator string // what the sink is fed from
	Output   string // the output's name in the module's manifest
	Main     bool   // it is the function's first output
	Retracts bool
	Line     []byte
}
