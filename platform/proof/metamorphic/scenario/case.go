// Package scenario generates, prints and shrinks test cases: tables, queries, and a history of input and disturbances.
package scenario

import (
	"slices"
	"time"
	_ "time/tzdata" // for systems without a zone database

	"github.com/weirstream/weir/platform/proof/metamorphic/model"
)

// Start is the clock at the start of a run in virtual time. Event times are a day earlier.
var Start = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// Tick is the unit of the Due column and of the intervals in temporal filters, so results change only at its multiples.
const Tick = 20 * time.Second

// Case is everything that a run depends on, apart from the scheduling of goroutines. Its JSON is the case file.
type Case struct {
	Seed    uint64
	Options Options
	Tables  []model.Table
	Queries []Query
	Steps   []Step
	// Endpoint is the URL that models and awaiting functions call. The target sets it.
	Endpoint string `json:"-"`
}

// Mode is the way in which the queries run.
type Mode string

// The modes.
const (
	Streaming Mode = ""
	Batch     Mode = "batch"
	AdHoc     Mode = "ad hoc" // one SELECT in batch mode, without checkpoints
)

// Options are the settings that must not affect the results. Zero values are the simplest choices.
type Options struct {
	Mode Mode `json:",omitempty"`
	// Wraps turns strict mode off. It is the only option that changes results, and the types of sums.
	Wraps bool `json:",omitempty"`
	// Keyless publishes records without record keys; see Case.OmitsKeys.
	Keyless bool `json:",omitempty"`
	// Redeclared makes every second query read its own declarations of the tables.
	Redeclared bool `json:",omitempty"`
	// Sentinels closes the last windows with later rows instead of the end of the input.
	Sentinels bool `json:",omitempty"`
	// Idleness selects the default policy for partitions without records, instead of waiting for them.
	Idleness    bool   `json:",omitempty"`
	Quiet       bool   `json:",omitempty"` // all tables become idle before the sentinels arrive
	TTL         TTL    `json:",omitempty"`
	Zone        string `json:",omitempty"` // the session time zone, which affects only windows
	Lateness    bool   `json:",omitempty"`
	EarlyFire   bool   `json:",omitempty"`
	Parallelism int    `json:",omitempty"`
	Spelling    uint64 `json:",omitempty"` // the seed of model.Printer.Spelling
	Wire        bool   `json:",omitempty"` // batches pass through the encoding between workers
	FetchRows   int    `json:",omitempty"` // the largest batch of a source
	SinkRows    int    `json:",omitempty"` // how many rows fill the buffer of a sink
	// LazyRestore loads state while it is used.
	LazyRestore bool `json:",omitempty"`
	// LoadSteps is the number of steps before the bounded table ends.
	LoadSteps int `json:",omitempty"`
	// Memory is "disk" for the disk backend, or "tiny" for a budget that makes operators spill.
	Memory string `json:",omitempty"`
}

// Output is the kind of a query's destination.
type Output string

// The outputs.
const (
	View          Output = "view"
	UpsertSink    Output = "upsert"
	ChangelogSink Output = "changelog"
	AppendSink    Output = "append"
	Result        Output = "result" // of an ad hoc query
)

// Query is a statement that produces rows.
type Query struct {
	Output   Output
	Key      []int `json:",omitempty"` // of an upsert sink
	Relation *model.Relation
	// Approximate is set if the TTL can make the result wrong, which the planner must then warn about.
	Approximate bool `json:",omitempty"`
	// Ordered is set if the rows reach an upsert sink in a defined order, so that the last row of a key replaces the others.
	Ordered bool `json:",omitempty"`
}

// Action is what a step does.
type Action string

// The actions.
const (
	Publish    Action = "publish"    // Events
	Pause      Action = "pause"      // N milliseconds
	Checkpoint Action = "checkpoint" // while the last events are still in flight
	Kill       Action = "kill"       // without a checkpoint
	Rescale    Action = "rescale"    // to N tasks
	Sleep      Action = "sleep"      // until the next events
	Respell    Action = "respell"    // applies the same queries with the spelling N
	Age        Action = "age"        // stops the job for N thirds of LongTTL
	Forget     Action = "forget"     // drops all state except that of sources and sinks, as an edit can
	Savepoint  Action = "savepoint"  // for a later Restore
	Restore    Action = "restore"    // to the last savepoint, unless the server refuses that
	Edit       Action = "edit"       // applies Queries, with a backfill if one is required
)

// Step is an event in the history of a run.
type Step struct {
	Action  Action
	N       int           `json:",omitempty"`
	Events  []model.Event `json:",omitempty"`
	Queries []Query       `json:",omitempty"`
}

// Evaluator returns the evaluator for the end of the run.
func (c *Case) Evaluator(now time.Time, functions *Functions) *model.Evaluator {
	ev := &model.Evaluator{Tables: c.Tables, Now: now.UnixMicro(), Constant: functions.Constant, Wraps: c.Options.Wraps}
	ev.Zone = c.Options.zone()
	for _, step := range c.Steps {
		if ev.Events = append(ev.Events, step.Events...); step.Action == Age && step.N > 3 {
			ev.Events = nil // all state has expired
		}
	}
	return ev
}

func (o Options) zone() *time.Location {
	zone, err := time.LoadLocation(o.Zone)
	if err != nil {
		panic(err) // the names are constants of this package
	}
	return zone
}

// LastQueries returns the queries after all edits. An edit never removes a query or changes the kind of its output.
func (c *Case) LastQueries() []Query {
	queries := c.Queries
	for _, step := range c.Steps {
		if step.Action == Edit {
			queries = step.Queries
		}
	}
	return queries
}

// Specified reports whether exactly one result of the query is right.
func (q Query) Specified(ev *model.Evaluator) bool {
	if !ev.Specified(q.Relation) || q.Output != UpsertSink {
		return ev.Specified(q.Relation)
	}
	rows := ev.Rows(q.Relation)
	if q.Ordered {
		return isKey(q.Rows(ev), q.Key)
	}
	return isKey(lastRows(rows, model.Sequence(len(q.Relation.Types))), q.Key)
}

// Rows returns the contents of the query's destination.
func (q Query) Rows(ev *model.Evaluator) []model.Row {
	if q.Output == UpsertSink {
		return lastRows(ev.Rows(q.Relation), q.Key)
	}
	return ev.Rows(q.Relation)
}

// lastRows returns the last row of each key.
func lastRows(rows []model.Row, key []int) (last []model.Row) {
	seen := map[string]bool{}
	for _, row := range slices.Backward(rows) {
		if id := model.Key(row.Pick(key)); !seen[id] {
			seen[id], last = true, append(last, row)
		}
	}
	return last
}

func isKey(rows []model.Row, columns []int) bool {
	seen := map[string]bool{}
	for _, row := range rows {
		key := row.Pick(columns)
		if seen[model.Key(key)] || slices.Contains(key, nil) {
			return false
		}
		seen[model.Key(key)] = true
	}
	return true
}

// HasSentinels reports whether a table ends with the rows of SentinelEvents.
func (c *Case) HasSentinels(table int) bool {
	return c.Options.Sentinels && c.Tables[table].HasWatermark()
}

// SentinelEvents returns rows that advance the watermark of every partition beyond all windows.
func (c *Case) SentinelEvents() (events []model.Event) {
	const perTable = 24 // enough for keys that are partitioned by their hash
	for i, t := range c.Tables {
		for n := 0; n < perTable && c.HasSentinels(i); n++ {
			row := make(model.Row, len(t.Types))
			row[model.ID], row[model.EventTime] = int64(-1-n), firstEventTime+(6*time.Hour).Microseconds()
			events = append(events, model.Event{Table: i, Row: row})
		}
	}
	return events
}

// ProvenKey returns the columns that the manual promises as the key of a view, or nil.
func (c *Case) ProvenKey(r *model.Relation) []int {
	switch r.Op {
	case model.Scan:
		if t := c.Tables[r.Table]; t.Form == model.Upserts || t.Form == model.Debezium {
			return t.Key
		}
	case model.Aggregate:
		if !r.IsGlobal() {
			return model.Sequence(len(r.Keys))
		}
	case model.Filter:
		return c.ProvenKey(r.Inputs[0])
	case model.Project:
		return project(stream{Relation: r.Inputs[0], key: c.ProvenKey(r.Inputs[0])}, r.Exprs).key
	case model.Join:
		left, right := r.Inputs[0], r.Inputs[1]
		return pair{left: stream{Relation: left, key: c.ProvenKey(left)}, right: stream{Relation: right, key: c.ProvenKey(right)}}.joined(r.Kind, r.Where).key
	}
	return nil
}
