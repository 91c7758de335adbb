package snapshot

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/store/state"
)

// KindPaneFloor is the kind of item in which a task records the time below which the panes of a state were dropped. The
// item's key is the state's name. Segments contain those panes until they are compacted.
const KindPaneFloor = "pane floor"

// maxListedPanes limits the panes that an item lists. Without a list, a reader loads the panes to find out which exist.
const maxListedPanes = 4096

// PaneFloorItem returns such an item. It contains the floor, followed by the existing panes in order.
func PaneFloorItem(name string, floor int64, panes []int64) Item {
	it := Item{Kind: KindPaneFloor, Key: name, Data: [][]byte{strconv.AppendInt(nil, floor, 10)}}
	if len(panes) > maxListedPanes {
		return it
	}
	list, last := []byte{}, int64(0)
	for _, pane := range panes {
		list, last = binary.AppendVarint(list, pane-last), pane
	}
	it.Data = append(it.Data, list)
	return it
}

// Panes returns the panes that a PaneFloorItem lists, or false if it has no list.
func (it Item) Panes() (panes []int64, listed bool) {
	if it.Kind != KindPaneFloor || len(it.Data) < 2 {
		return nil, false
	}
	last := int64(0)
	for list := it.Data[1]; len(list) > 0; {
		d, n := binary.Varint(list)
		if n <= 0 {
			return nil, false
		}
		list, last = list[n:], last+d
		panes = append(panes, last)
	}
	return panes, true
}

// PaneFloor decodes a PaneFloorItem, or returns false for any other item.
func (it Item) PaneFloor() (name string, floor int64, is bool) {
	if it.Kind != KindPaneFloor || len(it.Data) == 0 {
		return "", 0, false
	}
	floor, err := strconv.ParseInt(string(it.Data[0]), 10, 64)
	return it.Key, floor, err == nil
}

// paneFloor is the floor of a state within the key groups of a task.
type paneFloor struct {
	state       string // as in segments
	first, last uint64 // hashes
	below       int64
}

// paneFloors identifies the entries that were dropped without a tombstone in a newer segment. The floors belong to the tasks
// that wrote them rather than to the reading task, because the parallelism may have changed.
type paneFloors []paneFloor

func (o *OperatorState) paneFloors() (out paneFloors) {
	for _, t := range o.Tasks {
		for _, ref := range t.Items {
			if ref.Kind != KindPaneFloor || len(ref.Chunks) == 0 {
				continue
			}
			name, below, is := Item{Kind: ref.Kind, Key: ref.Key, Data: [][]byte{ref.Chunks[0].Inline}}.PaneFloor()
			if !is {
				continue
			}
			first, last := t.Groups.Hashes()
			out = append(out, paneFloor{state.PaneState(name), first, last, below})
		}
	}
	slices.SortFunc(out, func(x, y paneFloor) int {
		return cmp.Or(compareStrings(x.state, y.state), cmp.Compare(x.first, y.first))
	})
	return out
}

// DroppedPanes returns a function that reports whether an entry of an operator belongs to a dropped pane.
func (m *Manifest) DroppedPanes(operator string) func(*state.Entry) bool {
	return cmp.Or(m.Operator(operator), &OperatorState{}).paneFloors().gone
}

// gone reports whether an entry has been dropped.
func (f paneFloors) gone(e *state.Entry) bool {
	if len(f) == 0 || len(e.Sub) != state.PaneSubBytes || e.State[0] != '$' {
		return false
	}
	i, found := slices.BinarySearchFunc(f, e, func(x paneFloor, e *state.Entry) int {
		return cmp.Or(compareStrings(x.state, e.State), cmp.Compare(x.first, e.Hash))
	})
	if !found {
		i-- // the last floor that starts before the entry
	}
	if i < 0 || f[i].state != e.State || e.Hash > f[i].last {
		return false
	}
	pane, err := state.ParsePaneSub(e.Sub)
	return err == nil && pane < f[i].below
}
