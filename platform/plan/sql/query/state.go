package query

import (
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// Stateful is a Catalog that exposes operator state as tables.
type Stateful interface {
	// State returns the state as of the last checkpoint, or of the named checkpoint or savepoint.
	State(pipeline, operator, at string) (*Table, error)
}

// state binds STATE('pipeline', 'operator') and its FOR SYSTEM_TIME AS OF clause.
func (b *Binder) state(t *syntax.TableCall) *Relation {
	const form = "use STATE('pipeline', 'operator'), optionally followed by FOR SYSTEM_TIME AS OF with a checkpoint number, or a " +
		"savepoint ID such as 's1'"
	var names [3]string
	if len(t.Args) < 2 || len(t.Args) > len(names) {
		fail(t, form, "STATE requires a pipeline name and an operator name")
	}
	for i := range t.Args {
		l, ok := t.Args[i].Value.(*syntax.Literal)
		if !ok || l.Kind != "TEXT" && (l.Kind != "NUMBER" || i < 2) {
			fail(t.Args[i], form, "the arguments of STATE must be string literals")
		}
		names[i] = l.Text
	}
	catalog, ok := b.Catalog.(Stateful)
	if !ok {
		fail(t, "", "STATE is available only in weir sql")
	}
	table, err := catalog.State(names[0], names[1], names[2])
	if err != nil {
		hint, _ := problem.HintOf(err)
		fail(t, hint, "%v", err)
	}
	return b.scan(table)
}
