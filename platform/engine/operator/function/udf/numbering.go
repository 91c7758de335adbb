package udf

import (
	"fmt"

	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/abi/row"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// numbering translates state fields whose IDs in the backend differ from the function's IDs. Editing a struct renumbers
// its fields, while stored data keeps its IDs. Most functions need no translation.
type numbering struct {
	states []renumbered // by state; nil if all ids are the same
	room   []byte       // holds the call's values, which are views until the call is made
	out    []byte       // of the value that is written next
}

// renumbered holds the translations for one state. Both are nil if its IDs are the same.
type renumbered struct{ toStored, toOwn *row.Renumbering }

// open compares what the function declares with the shapes of the graph.
func (n *numbering) open(states []manifest.State, shapes []jobgraph.State) error {
	for i := range shapes {
		if i >= len(states) || states[i].Row() == nil || shapes[i].Value == states[i].Value {
			continue
		}
		stored, err := row.Parse(shapes[i].Value)
		if err != nil {
			return fmt.Errorf("cannot read the stored schema of state %s: %w", states[i].Name, err)
		}
		toStored, toOwn := row.Renumber(states[i].Row(), stored)
		if toStored == nil {
			continue
		}
		if n.states == nil {
			n.states = make([]renumbered, len(states))
		}
		n.states[i] = renumbered{toStored, toOwn}
	}
	return nil
}

// begin invalidates the views that own returned.
func (n *numbering) begin() { n.room = n.room[:0] }

// own converts a stored value to the function's field IDs. The result is valid until begin.
func (n *numbering) own(id state.ID, value []byte) []byte {
	if n.states == nil || n.states[id].toOwn == nil || value == nil {
		return value
	}
	from := len(n.room)
	n.room = change(n.states[id].toOwn, n.room, value)
	return n.room[from:len(n.room):len(n.room)]
}

// stored converts a function's value to the stored field IDs. The result is valid until the next call.
func (n *numbering) stored(id state.ID, value []byte) []byte {
	if n.states == nil || n.states[id].toStored == nil {
		return value
	}
	n.out = change(n.states[id].toStored, n.out[:0], value)
	return n.out
}

// change renumbers a value. An invalid row is copied unchanged, so that its reader reports the error.
func change(r *row.Renumbering, dst, value []byte) []byte {
	out, err := r.Append(dst, value)
	if err != nil {
		return append(dst, value...)
	}
	return out
}
