package sink

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// The destination rejects the rows of transaction 2 after the task has written key b again.
func TestALateRejectionIsComparedWithTheUnpublishedRows(t *testing.T) {
	columns, key := schema.MustParse("k:utf8"), []string{"k"}
	for newestIn, want := range map[uint64]string{2: "ds", 0: "du"} { // delivered, superseded, undeliverable
		list, err := deadletter.OpenWatchlist(&operator.Context{}, columns, key)
		newest, invalid := batch.NewLastPerKey(columns, key)
		if err != nil || invalid != nil {
			t.Fatal(err, invalid)
		}
		k := &rejectedKeys{list: list, tracks: true}
		write := func(keys ...string) *batch.Batch {
			rows := batch.NewBuilder(columns)
			for _, key := range keys {
				rows.Column(0).AppendString(key)
				rows.EndRow(batch.NoTime)
			}
			b, err := newest.Of(rows.Finish("", 0), nil)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(b.Release)
			k.write(newest)
			return b
		}
		write("a")
		k.prepare(1, 1)
		b := write("a", "b")
		k.prepare(2, 2)
		write("b")
		k.prepare(3, 2)
		for i, at := range k.reject(&connector.Refused{Rows: []connector.RefusedRow{{Of: b}, {Of: b, Row: 1}}, NewestIn: newestIn}, nil) {
			if _, err := list.Check(&deadletter.Letter{Time: at}); (err == nil) != (want[i] == 'd') || errors.Is(err, deadletter.ErrSuperseded) != (want[i] == 's') {
				t.Errorf("NewestIn %d, row %d: got %v, want %c", newestIn, i, err, want[i])
			}
		}
	}
}
