package changelognormalize

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/largerow"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

func TestLargeRowsAreRetractedAfterARestore(t *testing.T) {
	s := spec
	s.Inputs = []native.Input{{Schema: schema.MustParse("city:utf8,history:utf8"), Changelog: true}}
	text := strings.Repeat("abcdefg", state.MaxValueBytes/2)
	sizes := []int{len(text), 1, 2 * state.MaxValueBytes}
	for overhead := range 16 { // one of these rows has exactly the size of a state value
		sizes = append(sizes, state.MaxValueBytes-overhead)
	}
	first := operatortest.Open(t, s, operatortest.KeepRows)
	defer first.Close()
	previous := text[1:]
	first.Process(0, operatortest.Of(0, "Oslo", previous))
	entries := first.Barrier()
	slices.SortFunc(entries, func(a, b state.Entry) int { return snapshot.Compare(&a, &b) })
	parts := largerow.Assembler{ValueState: "row"}
	if !slices.ContainsFunc(entries, func(e state.Entry) bool {
		row, _ := parts.Add(&e)
		return strings.HasSuffix(string(row), previous)
	}) {
		t.Error("the row cannot be assembled from the checkpoint")
	}
	r := operatortest.Open(t, s, operatortest.KeepRows, entries)
	defer r.Close()
	for _, size := range append(sizes, len(text)) {
		r.Rows = nil
		r.Process(0, operatortest.Of(0, "Oslo", text[:size]).As(batch.UpdateAfter))
		if len(r.Rows) != 2 || r.Rows[0].Values[1] != previous || r.Rows[1].Values[1] != text[:size] {
			t.Fatalf("wrong changes for an update from %d to %d bytes", len(previous), size)
		}
		previous = text[:size]
	}
	r.Process(0, operatortest.Of(0, "Oslo", "").As(batch.Delete))
	r.RequireNoState()
}
