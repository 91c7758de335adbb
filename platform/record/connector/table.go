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
)

// Connector is an entry in the connector registry.
type Connector struct {
	Name string // stands in stored graphs for ever
	Doc  string
	// Also has other names that are read, such as Flink's.
	Also []string
	// Example is SQL that works, but for its addresses.
	Example string
	Source  *SourceKind // nil: it cannot be read
	Sink    *SinkKind   // nil: it cannot be written
	Lookup  *LookupKind // nil: it cannot be asked for the rows of a key
}

// LookupKind describes a connector's lookup.
type LookupKind struct {
	// Spec has the options of a source of the same rows. Those of LookupFields are for who asks.
	Spec Spec
	// ByKey is set if rows can be found only by the table's whole key. Open then receives exactly the key columns, in
	// the order of the key.
	ByKey bool
	// Validate rejects options that are valid for a source but not for a lookup. It can be nil.
	Validate func(Values) error
	// Open makes a lookup by key columns, which gives rows of the schema.
	Open func(ctx context.Context, env Env, v Values, key []string, rows *schema.Schema) (Lookup, error)
}

// Lookup returns the current rows for keys.
type Lookup interface {
	// Find gives the rows that equal keys; row i is one of key of[i]. The caller releases
	// them; nil: there are none. The columns of keys are in the order of those that Open was given.
	// *Unanswered comes with the rows of all other keys.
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
	CacheFor  = "cache_for"
)

// LookupFields are the options that every connector with a lookup has.
var LookupFields = []Field{
	{Name: CacheRows, Also: []string{"lookup.partial-cache.max-rows", "lookup.cache.max-rows"}, Type: Number, Default: "10000",
		Doc: "The maximum number of lookup results that each task caches in a lookup join (FOR SYSTEM_TIME AS OF PROCTIME()). Set it to 0 to disable the cache."},
	{Name: CacheFor, Renamed: "cache_ttl", Also: []string{"lookup.partial-cache.expire-after-write", "lookup.cache.ttl"}, Type: Duration, Default: "10s", Doc: "How long a lookup result is cached."},
}

// SourceKind describes a connector's source.
type SourceKind struct {
	Spec Spec
	// About says how sources with these options behave, for the planner: it looks at
	// nothing outside, and refuses options that do not fit the columns. The columns
	// are nil if the user names none.
	About func(Values, *schema.Schema) (SourceTraits, error)
	// Open makes a source that gives rows of the schema. An error that only another
	// configuration mends is ErrPermanent.
	Open func(context.Context, Env, Values, *schema.Schema) (Source, error)
	// Describe infers the columns and the key from the external system; nil: the connector cannot.
	Describe func(context.Context, Env, Values) (Description, error)
	// LogKey returns a string that is equal for sources that can be read through one connection, and empty for a source
	// that requires its own. It is nil unless the sources implement LogSource.
	LogKey func(Values) string
	// Forget gives back what such a source holds outside, once its pipeline is deleted; nil:
	// it holds nothing. See OwnerSetter for the owner.
	Forget func(ctx context.Context, env Env, v Values, owner string) error
	// RetainedWAL returns the bytes of WAL that the database keeps for such a source. It is nil if there are never any.
	RetainedWAL func(ctx context.Context, env Env, v Values, owner string) (int64, error)
	// Poller finds out whether something has come while nobody reads; nil: nobody can, and a
	// pipeline with such a source stays awake.
	Poller *PollerKind
}

// Description is the schema of a source as its external system defines it.
type Description struct {
	Columns *schema.Schema // nil: the system defines none
	Key     []string
	Options map[string]string // that the table requires in addition to its own; the values have no line breaks
	// NativeTypes names, by column, the types that are read as strings although the system compares them differently.
	NativeTypes map[string]string
}

// SinkKind describes a connector's sink.
type SinkKind struct {
	Spec  Spec
	About func(Values, *schema.Schema) (SinkTraits, error)
	Open  func(context.Context, Env, Values, *schema.Schema, SinkPlan) (Sink, error)
}

// Mode is the changelog mode of a stream. Each row carries its kind in the batch's Kinds.
type Mode string

// The modes.
const (
	Append  Mode = ""        // each row stands for itself
	Retract Mode = "retract" // rows take back earlier ones, which they name in full
	// Upsert: a row replaces the one with its key. One that takes back (batch.TakesBack)
	// says that there is none any more, and has its key alone.
	Upsert Mode = "upsert"
)

// SourceTraits describes a source's behavior.
type SourceTraits struct {
	Bounded bool     // it ends by itself
	Mode    Mode     // of its rows
	Key     []string // columns, with Upsert
	Needs   []string // columns that it reads by, whether or not somebody else wants them
	// Columns are those that it has if the user names none; nil: a plain byte stream's.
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
	// Takes are the modes of rows that it can write. Upsert only where the options name
	// a key: by the option key, as KeyColumns reads it, which SQL fills with a PRIMARY KEY.
	Takes      []Mode
	Guarantees []Guarantee
	Single     bool // one task only, such as one file
	// CommitKey is equal for sinks of one connector that can share a transaction; see GroupPublisher. It can contain
	// credentials. If it is empty, the sink commits alone.
	CommitKey string
}

// SinkPlan is the planner's choice among a sink's traits.
type SinkPlan struct {
	Mode      Mode
	Guarantee Guarantee
	// Key tells rows apart. With Upsert no batch has two rows of one key, and all rows of
	// a key come to one writer, in their order. With Retract rows that belong together
	// have one key, if there is any.
	Key []string
	// Grouped is set if the sink's transactions are published through a GroupPublisher.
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
	// Dial makes every connection, and Proxy says to whom, where requests may go by one.
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Proxy func(*http.Request) (*url.URL, error)
	// Files must be used for every access to the server's file system.
	Files Files
	// Memory is the account from which a source reserves large buffers. Nil means unlimited.
	Memory *memory.Account
	// Alone: this process is the only controller, which sees the files that its sources read.
	Alone bool
	// Guest: the namespace has limits, and the server lends it nothing of its own, such as credentials.
	Guest  bool
	Stdin  io.Reader
	Stdout io.Writer
	// Ours is the log and the catalog, for connectors to topics alone.
	Ours any
}
