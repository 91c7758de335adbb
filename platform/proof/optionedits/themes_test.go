package optionedits

// theme restricts the choices of a case. Most faults require several features at once, which independent choices would
// rarely combine. An empty list allows everything.
type theme struct {
	sources, shapes, sinks, changes, events, disturbances []string

	hasView     bool // a second output is a view of the first source
	sharedSinks bool // two sinks write each destination
	largeValues bool // v is an INT, and some values do not fit
	inferred    bool // the columns of CDC tables
	edits       int  // 0 means three
}

var (
	timedShapes = []string{"tumble", "session", "unmatched", "over"}
	plainShapes = []string{"copy", "group", "join"}
	// The tables of storedSinks, unlike views and topics, are never rebuilt.
	storedSinks = []string{"keyed sqlite", "keyed postgres", "keyed iceberg", "changelog files"}
	queryEdits  = []string{"nothing", "filter", "value"}
	noEvent     = []string{""}
)

// themes take turns, so that each search covers all of them.
var themes = map[string]theme{
	"anything":   {},
	"event time": {shapes: timedShapes, changes: []string{"nothing", "key and size", "delay", "filter", "new output"}, events: noEvent, edits: 2},
	"large files": {
		sources: []string{"watched", "ordered"}, shapes: timedShapes, changes: queryEdits, events: noEvent, disturbances: []string{"within a file"}, edits: 1,
	},
	"finished files": {
		sources: []string{"files"}, shapes: timedShapes, sinks: []string{"view", "view", "view", "keyed topic", "keyed sqlite"},
		changes: queryEdits, events: []string{"added file", "added file", "added file", "changed history"}, hasView: true, edits: 1,
	},
	"lost history": {shapes: plainShapes, sinks: storedSinks, changes: queryEdits, events: []string{"changed history"}},
	"added CDC tables": {
		sources: []string{"cdc"}, shapes: plainShapes, sinks: storedSinks, changes: []string{"union", "union", "new output", "source"}, events: noEvent, edits: 2,
	},
	"rejected changes": {
		sources: []string{"cdc"}, shapes: plainShapes, sinks: storedSinks, changes: queryEdits, events: []string{"changed history"}, largeValues: true,
	},
	"repairs": {
		sources: []string{"cdc"}, shapes: plainShapes, sinks: []string{"keyed sqlite", "keyed postgres"}, events: []string{"emptied tables"}, inferred: true, edits: 1,
	},
	"append-only sinks with new sources": {
		sources: []string{"topic", "watched"}, shapes: []string{"copy", "copy", "copy", "copy", "tumble", "clock"}, sinks: []string{"sqlite"},
		changes: []string{"union", "new output"}, events: noEvent, hasView: true, edits: 2,
	},
	"append-only sinks with other rows": {
		sources: []string{"topic", "watched"}, shapes: []string{"copy"}, sinks: []string{"sqlite"},
		changes: []string{"type", "path"}, events: noEvent, hasView: true, largeValues: true, edits: 2,
	},
	"external calls": {
		sources: []string{"topic", "upserts"}, shapes: []string{"model", "awaited"}, sinks: []string{"view", "view", "topic"},
		changes: []string{"nothing", "value", "select order"}, events: noEvent, disturbances: []string{"none", "asleep"}, edits: 2,
	},
	"keyed functions": {
		sources: []string{"topic"}, shapes: []string{"awaited rows"}, sinks: []string{"view", "view", "topic"},
		changes: queryEdits, events: noEvent, disturbances: []string{"none"}, edits: 1,
	},
	"unrepeatable queries": {sources: []string{"topic"}, shapes: []string{"random", "lookup"}, sinks: storedSinks, changes: queryEdits, events: noEvent, edits: 1},
	"temporal filters":     {shapes: []string{"recent"}, sinks: storedSinks, changes: queryEdits, events: noEvent, edits: 1},
	"sink columns": {
		sources: []string{"topic"}, shapes: plainShapes, sinks: []string{"keyed postgres"}, changes: []string{"sink column"}, events: noEvent, edits: 2,
	},
	"nested columns": {
		sources: []string{"topic"}, shapes: plainShapes, sinks: []string{"keyed iceberg"}, changes: []string{"sink column", "nested field"}, events: noEvent, edits: 2,
	},
	"shared destinations": {
		sources: []string{"topic", "upserts"}, shapes: []string{"copy", "group", "awaited"}, sinks: []string{"keyed sqlite", "keyed postgres", "keyed topic"},
		changes: []string{"writers", "writers", "filter", "select order"}, events: noEvent, sharedSinks: true, edits: 2,
	},
	"failures": {sources: []string{"topic", "watched"}, shapes: plainShapes, sinks: storedSinks, events: []string{"failed backfill"}, edits: 1},
}
