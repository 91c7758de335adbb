package connector

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
)

// Connector is an entry in the connector registry.
type Connector struct {
	Name string // stored permanently in job graphs
	Doc  string
	// Also lists other accepted names, such as Flink's.
	Also []string
	// Example is working SQL, except for its addresses.
	Example string
	Source  *SourceKind // nil if it cannot be read
	Sink    *SinkKind   // nil if it cannot be written
	Lookup  *LookupKind // nil if lookups are not supported

	// Catalog is nil if CREATE CATALOG does not support the connector.
	Catalog *Catalog
	// UpsertAlias is the name in Also that declares the keys of records to be primary keys. If it is set, an inferred key
	// is otherwise only a partitioning key.
	UpsertAlias string
	// InstantType is the name of the external system's type for instants, which are converted to TIMESTAMP in UTC.
	InstantType string
	// System returns the name of the external system for messages. If it is nil, that is Name.
	System func(Settings) string
}

// LookupKind describes a connector's lookup.
type LookupKind struct {
	// Spec contains the options of a source of the same rows. The options in LookupFields are for the caller.
	Spec Spec
	// ByKey is set if rows can be found only by the table's whole key. Open then receives exactly the key columns, in
	// the order of the key.
	ByKey bool
	// Validate rejects options that are valid for a source but not for a lookup. It can be nil.
	Validate func(Values) error
	// Open creates a lookup by key columns that returns rows of the schema.
	Open func(ctx context.Context, env Env, v Values, key []string, rows *schema.Schema) (Lookup, error)
}

// Lookup returns the current rows for keys.
type Lookup interface {
	// Find returns the rows that match keys; row i belongs to key of[i]. The caller releases the rows, which are nil if there are none. The
	// columns of keys are in the order that was passed to Open. An *Unanswered error is returned together with the rows of all other keys.
	Find(ctx context.Context, keys *batch.Batch) (rows *batch.Batch, of []int32, err error)
	Close() error
}

// Unanswered lists the keys whose rows exist but cannot be read.
type Unanswered struct {
	Keys []int32
	Why  error
}

func (u *Unanswered) Error() string { return u.Why.Error() }

// The names of the lookup cache options.
const (
	CacheRows = "cache_rows"
	CacheFor  = "cache_ttl"
)

// LookupFields are the options that every connector with a lookup has.
var LookupFields = []Field{
	{Name: CacheRows, Also: []string{"lookup.partial-cache.max-rows", "lookup.cache.max-rows"}, Type: Number, Role: RoleTuning, Default: "10000",
		Doc: "The maximum number of lookup results that each task caches in a lookup join (FOR SYSTEM_TIME AS OF PROCTIME()). The cache is off unless you set this option or cache_ttl."},
	{Name: CacheFor, Also: []string{"lookup.partial-cache.expire-after-write", "lookup.cache.ttl"}, Type: Duration, Role: RoleTuning, Default: "10s", Doc: "How long a lookup result is cached. A lookup without a match is not cached."},
}

// SourceKind describes a connector's source.
type SourceKind struct {
	Spec         Spec
	Capabilities SourceCapabilities
	// About describes the behavior of sources with these options, for the planner. It accesses no external system, and rejects options that
	// do not fit the columns. The columns are nil if the user declares none.
	About func(Values, *schema.Schema) (SourceTraits, error)
	// Open creates a source that returns rows of the schema. An error that only a configuration change can fix is ErrPermanent.
	Open func(context.Context, Env, Values, *schema.Schema) (Source, error)
	// Describe infers the columns and the key from the external system. It is nil if the connector does not support
	// that.
	Describe func(context.Context, Env, Values) (Description, error)
	// LogKey returns a string that is equal for sources that can be read through one connection, and empty for a source
	// that requires its own. It is nil unless the sources have SourceHooks.OpenLog.
	LogKey func(Values) string
	// Forget releases the external resources of such a source after its pipeline is deleted. It is nil if the source holds none. See
	// SourceHooks.Own for the owner.
	Forget func(ctx context.Context, env Env, v Values, owner string) error
	// RetainedWAL returns the bytes of WAL that the database keeps for such a source. It is nil if there are never any.
	RetainedWAL func(ctx context.Context, env Env, v Values, owner string) (int64, error)
	// Poller detects new input while the source is not being read. If it is nil, a pipeline with such a source does not sleep.
	Poller *PollerKind
}

// Description is the schema of a source as its external system defines it.
type Description struct {
	Columns *schema.Schema // nil if the system defines none
	Key     []string
	Options map[string]string // that the table requires in addition to its own; the values have no line breaks
	// NativeTypes names, by column, the types that are read as strings although the system compares them differently.
	NativeTypes map[string]string
	// ExactAsText lists the columns with values that only a string can represent. It omits the columns of unique and foreign
	// keys, because sinks compare their values, and equal values can have different texts.
	ExactAsText []string
	// Sampled replaces Columns for JSON records, which have no schema.
	Sampled []jsonsample.Column
	// Upserts names the evidence that sampled records replace each other by key, if there is any.
	Upserts string
}

// SinkKind describes a connector's sink.
type SinkKind struct {
	Spec         Spec
	Capabilities SinkCapabilities
	About        func(Values, *schema.Schema) (SinkTraits, error)
	Open         func(context.Context, Env, Values, *schema.Schema, SinkPlan) (Sink, error)
	// SchemaScope returns a string that is equal for the options of mirror sources and sinks whose schema names refer to the
	// same schemas. If it is nil, their addresses are compared.
	SchemaScope func(Values) string
}

// Mode is the changelog mode of a stream. Each row carries its kind in the batch's Kinds.
type Mode string

// The modes.
const (
	Append  Mode = ""        // append-only: each row is independent
	Retract Mode = "retract" // rows retract earlier rows, which they repeat in full
	// With Upsert, a row replaces the one with the same key. A retraction (batch.TakesBack) deletes that row and contains only its key.
	Upsert Mode = "upsert"
)

// SourceTraits describes a source's behavior.
type SourceTraits struct {
	Bounded bool     // its input is finite
	Mode    Mode     // of its rows
	Key     []string // columns, with Upsert
	Needs   []string // columns that the source requires, even if the query does not use them
	// Columns are the default columns if the user declares none. nil means those of a plain byte stream.
	Columns *schema.Schema
	// Subscription is set if the options name a subscription that delivers each record to only one of its readers.
	Subscription Subscription
}

// Subscription identifies a session or queue of a message broker.
type Subscription struct {
	Name string // for users, including the broker; equal for sources that use the same subscription
	// Exclusive is set if concurrent readers disconnect each other. Otherwise they divide the records among themselves.
	Exclusive bool
}

// SinkTraits describes a sink's capabilities, in order of preference.
type SinkTraits struct {
	// Takes lists the changelog modes that the sink can write. It includes Upsert only if the key option is set. KeyColumns parses that
	// option, and SQL fills it from the PRIMARY KEY.
	Takes      []Mode
	Guarantees []Guarantee
	Single     bool // one task only, such as one file
	// SingleCommitter is set if exactly-once delivery requires one task.
	SingleCommitter bool
	// CommitKey is equal for sinks of one connector that can share a transaction; see SinkHooks.PublishGroup. It can contain
	// credentials. If it is empty, the sink commits alone.
	CommitKey string
	// WaitsForCheckpoint is the option WaitForCheckpoint.
	WaitsForCheckpoint bool
}

// SinkPlan is the planner's choice among a sink's traits.
type SinkPlan struct {
	Mode      Mode
	Guarantee Guarantee
	// Key identifies rows. With Upsert, no batch has two rows with the same key, and all rows of a key reach one writer in order. With
	// Retract, related rows have the same key, if there is one.
	Key []string
	// Grouped is set if the sink's transactions are published through SinkHooks.PublishGroup.
	Grouped bool
}

// KeyColumns parses an option that lists key columns, separated by semicolons.
func KeyColumns(option string, rows *schema.Schema) []string {
	if option == "" {
		return nil
	}
	if rows != nil && rows.Index(option) >= 0 {
		return []string{option}
	}
	return strings.Split(option, ";")
}

// Env provides the server resources that a connector may use.
type Env struct {
	Log *slog.Logger
	// Dial opens every connection, and Proxy selects the proxy for requests that may use one.
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy func(*http.Request) (*url.URL, error)
	// Files must be used for every access to the server's file system.
	Files Files
	// Memory is the account from which a source reserves large buffers. Nil means unlimited.
	Memory *memory.Account
	// Alone is set if this process is the only controller, and therefore sees the files that its sources read.
	Alone bool
	// Guest is set if the namespace may not use the server's own credentials.
	Guest  bool
	Stdin  io.Reader
	Stdout io.Writer
	// Ours provides JetStream and the catalog, only for connectors to Weir's own topics.
	Ours any
}
