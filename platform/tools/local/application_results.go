package local

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/plan/pipelinefile/projectfile"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// deadLettersResult contains the dead letters of all pipelines.
const deadLettersResult = "dead_letters"

// maxShownRows limits the differing rows that are shown for a table.
const maxShownRows = 20

// recorder replaces a sink or a view. It keeps the resulting rows, and passes the changes to the readers of its topic or view.
type recorder struct {
	rowSink
	run    *applicationRun
	isView bool
	to     channel
	rows   *rowSet
	topic  *rowSet // the rows of all sinks of its topic; nil if it has none, or is named like the topic
}

func (o *recorder) Open(ctx *operator.Context) error {
	if err := o.rowSink.Open(ctx); err != nil {
		return err
	}
	name, key := o.row.Sink, []string(nil)
	switch _, op, _ := o.test.graph.Operator(ctx.Operator); {
	case o.isView:
		var c view.Config
		if err := json.Unmarshal(ctx.Config, &c); err != nil {
			return err
		}
		if name, o.to = strings.TrimPrefix(c.Name, plainViewPrefix), (channel{c.Name, true}); !c.Counted && !c.Unordered {
			key = append([]string{}, ctx.Key[0]...)
		}
	case deadletter.IsSink(ctx.Operator):
		name = deadLettersResult
	default:
		var c sink.Config
		if err := json.Unmarshal(ctx.Config, &c); err != nil {
			return err
		}
		if o.to = channelOf(op); c.Mode == connector.Upsert {
			key = c.Key
		}
		if o.to.name != "" && o.to.name != name {
			o.topic = o.run.result(o.to.name, key)
		}
	}
	if o.rows = o.run.result(name, key); o.to.name != "" {
		o.run.writers[o.to] = append(o.run.writers[o.to], o.test)
	}
	return nil
}

func (r *applicationRun) result(name string, key []string) *rowSet {
	if r.results[name] == nil {
		r.results[name] = newRowSet(key)
	}
	return r.results[name]
}

func (o *recorder) Process(input int, b *batch.Batch) error {
	o.test.options.Emit = func(row Row) {
		c := change{string(row.Line), row.Retracts}
		effects := o.rows.apply(c)
		if o.topic != nil {
			o.topic.apply(c)
		}
		if !o.isView {
			effects = []change{c}
		}
		for _, s := range o.run.readers[o.to] {
			for _, e := range effects {
				o.run.enqueue(s, e)
			}
		}
	}
	return o.rowSink.Process(input, b)
}

// compare returns the differences after a step. A test that never expects dead letters must have none.
func (r *applicationRun) compare(t *projectfile.Test, step int) (string, error) {
	expected, out := t.Steps[step].Expect, ""
	expectsLetters := func(s projectfile.Step) bool {
		return slices.ContainsFunc(s.Expect, func(table projectfile.Table) bool { return table.Name == deadLettersResult })
	}
	if letters := r.results[deadLettersResult].rows(); len(letters) > 0 && !slices.ContainsFunc(t.Steps, expectsLetters) {
		return fmt.Sprintf("step %d: unexpected dead letter: %s", step+1, narrowed(letters[0], []string{"operator", "reason"})), nil
	}
	for _, table := range expected {
		actual := r.results[table.Name]
		if actual == nil {
			return "", fmt.Errorf("line %d: the project has no view, sink or output topic named %q; %s", table.Line, table.Name, nearest.Suggest(table.Name, slices.Sorted(maps.Keys(r.results))))
		}
		if lines := differences(table.Rows, actual.rows()); len(lines) > 0 {
			out += fmt.Sprintf("step %d, line %d: %s has missing (-) or unexpected (+) rows:\n%s\n", step+1, table.Line, table.Name, strings.Join(lines, "\n"))
		}
	}
	return out, nil
}

// differences compares rows in any order, in the columns that at least one expected row has.
func differences(expected projectfile.Rows, actual []string) (lines []string) {
	columns := map[string]any{}
	for _, row := range expected {
		maps.Copy(columns, fieldsOf(string(row)))
	}
	if len(expected) == 0 && len(actual) > 0 {
		columns = fieldsOf(actual[0])
	}
	names := slices.Sorted(maps.Keys(columns))
	var changes []change
	for _, row := range expected {
		changes = append(changes, change{narrowed(string(row), names), true})
	}
	for _, row := range actual {
		changes = append(changes, change{narrowed(row, names), false})
	}
	for _, name := range names {
		if len(actual) > 0 && !slices.ContainsFunc(actual, func(row string) bool { _, ok := fieldsOf(row)[name]; return ok }) {
			lines = append(lines, fmt.Sprintf("column %s does not exist; %s", name, nearest.Suggest(name, slices.Sorted(maps.Keys(fieldsOf(actual[0]))))))
		}
	}
	for _, c := range netChanges(changes) {
		lines = append(lines, c.sign()+" "+c.row)
	}
	if more := len(lines) - maxShownRows; more > 0 {
		lines = append(lines[:maxShownRows], fmt.Sprintf("… and %d more", more))
	}
	return lines
}

// narrowed returns some columns of a row, in a form in which equal values have equal text.
func narrowed(row string, names []string) string {
	fields := valuesOf(row, names)
	for i, name := range names {
		fields[i] = name + ": " + fields[i]
	}
	return "{" + strings.Join(fields, ", ") + "}"
}
