package expr

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
)

// called is a UDF with its arguments. It is called once per row of a batch, however often the program contains it,
// because a call costs more than a lookup of its result.
type called struct {
	callee  Callee
	takes   *schema.Schema
	args    []*unit
	own     []int // by argument: the input column that it passes unchanged, or -1
	loose   []*schema.Type
	out     Vector
	storage storage
	nulls   bool
	turn    uint64
	asked   bool   // for any row of the batch
	done    []bool // by row, if it was called for only some rows
	rest    []int32
	columns []frame.Column
}

// outside compiles a UDF call into a unit.
func (p *Program) outside(u *unit) error {
	if p.Callees == nil {
		return fmt.Errorf("function %s cannot be called here; call it in a subquery", u.node.Name)
	}
	callee, err := p.Callees(u.node)
	if err != nil {
		return err
	}
	u.view = true
	key := p.identities.Of(u.node)
	if c := p.called[key]; c != nil && !u.node.Varies {
		u.run = c.run
		return nil
	}
	c := &called{callee: callee, args: u.args, storage: u.storage}
	u.run = c.run
	if p.called == nil {
		p.called = map[int]*called{}
	}
	p.called[key] = c
	if callee == nil {
		return nil // it is only planned
	}
	if c.takes = callee.Takes(); len(c.takes.Fields) != len(u.args) {
		return fmt.Errorf("%s requires %d arguments, got %d; apply the pipeline again", u.node.Name, len(c.takes.Fields), len(u.args))
	}
	c.columns = make([]frame.Column, len(u.args))
	for i, a := range u.args {
		own := -1
		if a.node.Op == OpColumn {
			at := p.input.Index(a.node.Name)
			if Alike(&p.input.Fields[at].Type, &c.takes.Fields[i].Type) {
				own = at
			}
		}
		c.own = append(c.own, own)
		c.loose = append(c.loose, loose(c.takes.Fields[i].Type))
	}
	return nil
}

// run is the unit's kernel.
func (c *called) run(e *Eval, u *unit, sel []int32) {
	if c.turn != e.turn {
		c.turn, c.asked, c.nulls = e.turn, false, false
		c.out.grow(c.storage, e.rows)
		c.out.allValid(e.rows)
	}
	if rows, any := c.missing(e, sel); any && e.broken == nil {
		e.broken = c.call(e, rows)
	}
	u.out = c.out
	if !c.nulls {
		u.out.Valid = nil
	}
}

// missing returns the selected rows for which the function has not been called.
func (c *called) missing(e *Eval, sel []int32) (rows []int32, any bool) {
	if !c.asked && sel == nil {
		c.asked, c.done = true, c.done[:0]
		return nil, e.rows > 0
	}
	if c.asked && len(c.done) == 0 {
		return nil, false // it was called for all rows
	}
	if !c.asked {
		c.asked, c.done = true, room(c.done, e.rows)
		clear(c.done)
	}
	c.rest = c.rest[:0]
	e.each(sel, func(row int32) {
		if !c.done[row] {
			c.done[row] = true
			c.rest = append(c.rest, row)
		}
	})
	return c.rest, len(c.rest) > 0
}

func (c *called) call(e *Eval, rows []int32) error {
	keep := batch.New(c.takes)
	defer keep.Release()
	for i, arg := range c.args {
		if c.own[i] >= 0 {
			c.columns[i] = e.batch.Columns[c.own[i]]
		} else {
			c.columns[i] = e.value(arg, rows).Column(c.loose[i], e.rows, rows, keep)
		}
	}
	answers := Answers{e, c}
	if len(e.failed) > 0 { // an argument or an earlier expression has failed
		failed := make(map[int32]bool, len(e.failed))
		for _, f := range e.failed {
			failed[f.Row] = true
		}
		rows = c.without(e, rows, func(row int32) bool { return failed[row] })
	}
	for i := range c.columns {
		col, t := &c.columns[i], &c.takes.Fields[i].Type
		if gaps(col, t) {
			rows = c.without(e, rows, func(row int32) bool {
				out := !col.Null(int(row)) && gap(col, t, int(row))
				if out {
					answers.Fail(row, "an element of argument "+strconv.Itoa(i+1)+" is NULL, which the function does not accept")
				}
				return out
			})
		}
		if !t.Nullable && col.HasNulls() {
			rows = c.without(e, rows, func(row int32) bool {
				null := col.Null(int(row))
				if null {
					answers.Null(row)
				}
				return null
			})
		}
		if !t.Nullable || len(col.Children) > 0 {
			*col = filled(*col, t)
		}
	}
	if rows != nil && len(rows) == 0 {
		return nil
	}
	return c.callee.Call(c.columns, e.rows, rows, &answers)
}

// without removes rows from a selection. Nil selects the whole batch.
func (c *called) without(e *Eval, rows []int32, out func(row int32) bool) []int32 {
	if rows == nil {
		c.rest = c.rest[:0]
		e.each(nil, func(row int32) { c.rest = append(c.rest, row) })
		rows = c.rest
	}
	return slices.DeleteFunc(rows, out)
}
