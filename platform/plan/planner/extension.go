package planner

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/plan/lineage"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// On request, a view or an aggregation appends columns to its stored layout instead of starting empty. The previous operator is
// described as if it had always had them, and is then adapted like any other. See ADR 160.

// IsExtended reports whether the configuration of an operator has columns or aggregates that were added without a backfill.
func IsExtended(config any) bool {
	switch c := config.(type) {
	case view.Config:
		return c.Added > 0
	case aggfunc.Aggregation:
		calls, _ := c.Aggregates()
		return slices.ContainsFunc(calls, func(c aggfunc.Call) bool { return c.Added })
	}
	return false
}

func (id *identity) declinesBackfill(n *node) bool {
	c, isView := n.Config.(view.Config)
	return id.file.NoBackfill || isView && slices.Contains(id.file.WithoutBackfill, c.Name)
}

// extend is like adapt for state that lacks columns.
func (id *identity) extend(n *node, now, old *described) *node {
	if !id.extensible[n] && (n.Kind != view.Kind || !IsExtended(old.Config)) {
		return nil
	}
	e := newExtension(now, old)
	var err error
	switch c := old.Config.(type) {
	case view.Config:
		if added := e.addColumns(c); len(added) > 0 {
			if is, _ := now.Config.(view.Config); !id.extensible[n] || is.Name != c.Name {
				return nil
			}
			err = id.checkRetractions(n.inputs[0], c, added)
		}
	case aggfunc.Aggregation:
		err = e.addCalls(c)
	default:
		err = errors.New("has stored its rows without the required columns")
	}
	if err == nil {
		err = e.plan()
	}
	if err != nil {
		id.notExtended[n] = err.Error()
		return nil
	}
	return id.adapt(n, now, &e.described)
}

// extension is a copy of a previous operator to which columns are added.
type extension struct {
	described
	now    *described
	fields []schema.Field // of its input
}

func newExtension(now, old *described) *extension {
	clone := func(s lineage.Stream) *lineage.Stream {
		s.Columns = maps.Clone(s.Columns)
		return &s
	}
	return &extension{described{new(*old.Node), []*lineage.Stream{clone(*old.inputs[0])}, clone(*old.output)}, now, slices.Clone(old.Input(0).Schema.Fields)}
}

// input returns the position of a column of the new operator's input, and appends the column if it is missing.
func (e *extension) input(name string) int {
	value := e.now.inputs[0].Columns[name]
	if at := slices.IndexFunc(e.fields, func(f schema.Field) bool { return e.inputs[0].Columns[f.Name] == value }); at >= 0 {
		return at
	}
	in := e.now.Input(0).Schema
	f := schema.Field{Name: e.unusedName(name), Type: in.Fields[in.Index(name)].Type}
	e.fields, e.inputs[0].Columns[f.Name] = append(e.fields, f), value
	return len(e.fields) - 1
}

func (e *extension) unusedName(wanted string) string {
	name := wanted
	for n := 0; e.inputs[0].Columns[name] != "" || e.output.Columns[name] != ""; n++ {
		name = wanted + strconv.Itoa(n)
	}
	return name
}

// addColumns extends a view, and returns the names of the new columns.
func (e *extension) addColumns(c view.Config) (added []string) {
	stored := len(e.fields)
	for _, f := range e.now.Input(0).Schema.Fields {
		at := e.input(f.Name)
		if at >= stored-c.Added {
			e.fields[at].Type.Nullable = f.Type.Nullable // until extendedViewInput
		}
		if at >= stored {
			added = append(added, f.Name)
		}
	}
	c.Added += len(e.fields) - stored
	e.Config, e.output = c, e.inputs[0]
	return added
}

// checkRetractions returns an error unless a view finds its earlier rows regardless of the added columns.
func (id *identity) checkRetractions(from port, c view.Config, added []string) error {
	if !from.isChangelog() || !c.Counted && !c.Unordered {
		return nil
	}
	if key, known := id.orderedKey(from, 0); !known || len(key) > 0 || !c.Counted {
		return errors.New("finds a retracted row by all of its values, which its earlier rows lack")
	}
	if computed, ok := calcOf(from.node); ok && slices.ContainsFunc(computed.Columns, func(c calc.Column) bool { return slices.Contains(added, c.Name) && query.CanFail(c.Value) }) {
		return errors.New("would keep its previous row if the new expression failed for it")
	}
	return nil
}

// extendedViewInput returns the configuration and the input of a view, in which the added columns are nullable.
func extendedViewInput(now, old *described, from port, supplied []calc.Column) (view.Config, port, bool) {
	c, _ := now.Config.(view.Config)
	was, _ := old.Config.(view.Config)
	c.Added, c.Columns = was.Added, slices.Clone(c.Columns)
	for i := len(supplied) - c.Added; i < len(supplied); i++ {
		s := &supplied[i]
		s.Value = expr.As(s.Value, s.Value.Type.Null())
		if at := slices.IndexFunc(c.Columns, func(c view.Column) bool { return c.Name == s.Name }); at >= 0 {
			c.Columns[at].Type.Nullable = true
		}
	}
	n, ok := newProjection(from, supplied)
	return c, port{node: n}, ok
}

// addCalls extends an aggregation.
func (e *extension) addCalls(c aggfunc.Aggregation) error {
	calls, retracts := c.Aggregates()
	wanted, _ := e.now.Config.(aggfunc.Aggregation).Aggregates() // it has the same type
	for _, call := range wanted {
		value := e.now.output.Columns[call.As]
		countsRows := call.Column == "" && call.Filter == "" // every accumulator has that count
		switch {
		case slices.ContainsFunc(calls, func(c aggfunc.Call) bool { return e.output.Columns[c.As] == value }):
			continue
		case call.Outside():
			return errors.New("cannot add a user-defined aggregate to its state")
		case retracts && !countsRows:
			return fmt.Errorf("would retract rows that the new %s has never received", call.Fn)
		case !call.Type.Nullable && call.Fn != "COUNT" && call.Fn != "SUM" && e.now.emitsStoredGroups():
			return fmt.Errorf("has no value for the new %s in a window without new rows, and its type is NOT NULL", call.Fn)
		}
		for _, name := range []*string{&call.Column, &call.Filter} {
			if *name != "" {
				at := e.input(*name)
				*name = e.fields[at].Name
			}
		}
		call.As, call.Added = e.unusedName(call.As), true
		calls, e.output.Columns[call.As] = append(slices.Clip(calls), call), value
	}
	e.Config = c.WithAggregates(calls)
	return nil
}

// emitsStoredGroups reports whether an aggregation can emit a new result for a group that has received no row.
func (d *described) emitsStoredGroups() bool {
	c, groups := d.Config.(groupagg.Config)
	return !groups || c.Closes != "" || c.AtEnd
}

// plan derives the output and the state from the extended input and configuration.
func (e *extension) plan() (err error) {
	in, key := *e.now.Input(0), e.Key[0]
	if in.Schema, err = schema.New(e.fields...); err != nil {
		return fmt.Errorf("cannot add the columns: %w", err)
	}
	if c, _ := e.Config.(view.Config); c.Counted {
		key = nil
	}
	e.Inputs = []native.Input{in}
	p, err := planAgain(e.Kind, e.Config, e.Inputs, key)
	if err != nil {
		return fmt.Errorf("cannot add the columns: %w", err)
	}
	if !slices.EqualFunc(e.State, p.State[:min(len(e.State), len(p.State))], func(a, b jobgraph.State) bool { return a.Name == b.Name }) {
		return errors.New("would store its state in another form")
	}
	e.Config, e.State, e.Outputs = p.Config, p.State, []native.Stream{{Schema: p.Output}}
	return nil
}
