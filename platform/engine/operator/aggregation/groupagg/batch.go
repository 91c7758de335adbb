package groupagg

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// answeredItem records that a global aggregate has emitted its final result. Its input ends again after a restore, and
// its empty state would then look like an input without rows.
var answeredItem = snapshot.Item{Kind: "answered", Key: "0", Data: [][]byte{{1}}}

func wasAnswered(restored []snapshot.Item) bool {
	return slices.ContainsFunc(restored, func(i snapshot.Item) bool { return i.Kind == answeredItem.Kind })
}

// Arguments returns the schema that the calls refer to, given the operator's input.
func (c *Config) Arguments(in *schema.Schema) (*schema.Schema, error) {
	if c.Partial == "" {
		return in, nil
	}
	if last := in.Fields[len(in.Fields)-1]; last.Type.Kind != schema.Binary {
		return nil, fmt.Errorf("column %s has type %s, but a column of partial accumulators must have type binary", last.Name, last.Type)
	}
	return schema.Parse(c.Partial)
}

// mergePartial merges partial accumulators into their groups. A row with empty accumulators stands for itself.
func (o *Operator) mergePartial(rows *aggfunc.Rows) error {
	partial := &rows.Columns[len(rows.Columns)-1]
	if len(partial.Bytes) == 0 {
		return o.set.Add(rows)
	}
	plain := *rows
	plain.Rows, plain.Groups = nil, nil
	for i, row := range rows.Rows {
		accumulators := partial.BytesAt(int(row))
		if len(accumulators) == 0 {
			plain.Rows, plain.Groups = append(plain.Rows, row), append(plain.Groups, rows.Groups[i])
		} else if err := o.set.Merge(rows.Accs[rows.Groups[i]], accumulators, nil, 0, nil, 0); err != nil {
			return err
		}
	}
	if len(plain.Rows) == 0 {
		return nil
	}
	return o.set.Add(&plain)
}

// EndOfInput emits the final results, including the result of a global aggregate over no rows.
func (o *Operator) EndOfInput(int) error {
	if !o.config.AtEnd {
		return o.Woken()
	}
	empty := o.config.Always && !o.answered
	o.answered = o.config.Always
	if empty {
		for range o.ctx.State.Keys() {
			empty = false
			break
		}
	}
	if err := state.Each(o.ctx.State, o.ctx.Clock, o.closeGroup); err != nil {
		return err
	}
	if err := o.emit(); err != nil || !empty {
		return err
	}
	if err := o.set.Write(make([]byte, o.set.Width()), &aggfunc.MemoryMaps{}, 0, o.out, 0); err != nil {
		return err
	}
	o.out.EndRow(batch.NoTime)
	return o.emit()
}
