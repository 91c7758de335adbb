package trigger

import (
	"fmt"
	"strconv"

	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// itemWatermark is the snapshot item with the watermark: what was late before a
// restart is late after it.
const itemWatermark = "watermark"

// Watermark is how far event time has come for an operator, over restarts too.
type Watermark struct {
	merger *element.Merger
	passed int64
}

// NewWatermark makes that of an operator with so many inputs; restored are the operator's items.
func NewWatermark(inputs int, restored []snapshot.Item) (*Watermark, error) {
	w := &Watermark{merger: element.NewMerger(inputs), passed: element.MinTime}
	for _, item := range restored {
		if item.Kind != itemWatermark || len(item.Data) == 0 {
			continue
		}
		at, err := strconv.ParseInt(string(item.Data[0]), 10, 64)
		if err != nil {
			return nil, fmt.Errorf("restore the watermark: %w", err)
		}
		w.passed = max(w.passed, at)
	}
	return w, nil
}

// Passed is the watermark that windows were closed by.
func (w *Watermark) Passed() int64 { return w.passed }

// Pass moves on by the clock, for windows that go by that.
func (w *Watermark) Pass(to int64) { w.passed = max(w.passed, to) }

// Item is the watermark for a snapshot.
func (w *Watermark) Item(task int) snapshot.Item {
	return snapshot.Item{Kind: itemWatermark, Key: strconv.Itoa(task), Data: [][]byte{strconv.AppendInt(nil, w.passed, 10)}}
}

// Merge takes an input's watermark and gives the one to pass on, if it moved. It closes nothing.
func (w *Watermark) Merge(input int, in element.Watermark) (element.Watermark, bool) {
	return w.merger.Update(input, in)
}

// Update is Merge for operators that go by event time.
func (w *Watermark) Update(input int, in element.Watermark) (element.Watermark, bool) {
	merged, moved := w.Merge(input, in)
	if moved {
		w.passed = max(w.passed, merged.Time)
	}
	return merged, moved
}
