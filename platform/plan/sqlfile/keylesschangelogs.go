package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// stableMetadata is equal in all changes of a row. The empty name stands for a physical column.
var stableMetadata = []string{"", "key", "topic", "folder"}

// checkKeylessChangelog rejects a changelog without a primary key whose retractions would not match its rows. With a key,
// retractions are generated from the stored rows, so they match.
func (r *reader) checkKeylessChangelog(plan *query.Relation, at syntax.Node, maintained bool) {
	scan, ok := plan.Op.(*query.Scan)
	if !ok || !plan.Changes || !maintained {
		return
	}
	t, ok := scan.Table.Source.(*table)
	if !ok || len(t.Key) > 0 {
		return
	}
	if t.with["format"] == "debezium-avro-confluent" {
		r.warnOnce(at, "table "+t.Name+" has no primary key, so updated and deleted rows can remain in the result after its schema changes", "declare the PRIMARY KEY of "+t.Name)
	}
	if start := t.with["start"]; start != "" && start != "earliest" && start != "earliest-offset" {
		r.rejectInexact(at, "table "+t.Name+" is a changelog without a primary key and is not read from its start, so changes to earlier rows would make the results wrong",
			"declare the PRIMARY KEY of "+t.Name)
	}
	for _, c := range plan.Columns {
		if !slices.Contains(stableMetadata, t.metadata[c.Name].of) {
			r.rejectInexact(at, "metadata column "+c.Name+" of "+t.Name+" differs between a row and its retraction, so updated and deleted rows would remain in the result",
				"declare the PRIMARY KEY of "+t.Name)
		}
	}
}
