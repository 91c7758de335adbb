package mirrorsink

import (
	"slices"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/packed"
)

// selection returns a view of some rows, which the caller releases.
func selection(b *batch.Batch, rows []int32) *batch.Batch {
	view := b.Retain().View()
	copy(view.Select(len(rows)), rows)
	return view
}

func appendRows(to *batch.Builder, b *batch.Batch, rows []int32) {
	for i := range b.Columns {
		to.Column(i).AppendRows(&b.Columns[i], rows)
	}
	for _, row := range rows {
		to.EndChange(b.Time(int(row)), b.Kind(int(row)))
	}
}

func sizeOf(b *batch.Batch) int {
	const bytesPerColumn = 256 // dominates if events have few rows
	var e frame.Encoder
	return e.Size(b.Schema, b.Columns, b.Sel, b.Len()) + len(b.Columns)*bytesPerColumn
}

// netChanges returns rows that have the same effect as the batches if their deletes are applied first.
func netChanges(batches []*batch.Batch, key []string) (*batch.Batch, error) {
	builder := batch.NewBuilder(batches[0].Schema)
	for _, b := range batches {
		appendRows(builder, b, database.Every(b))
	}
	all := builder.Finish("", 0)
	defer all.Release()
	if len(key) == 0 {
		appendRows(builder, all, netMultiset(all))
		return builder.Finish("", 0), nil
	}
	newest, err := batch.NewLastPerKey(all.Schema, key)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	return newest.Of(all.Retain(), func(reason string, _ *batch.Batch, _ int) error { return connector.Permanentf(nil, "%s", reason) })
}

// netMultiset returns the deletes and then the inserts that remain after each delete has canceled an earlier, equal insert.
func netMultiset(b *batch.Batch) []int32 {
	if !slices.ContainsFunc(b.Kinds, batch.TakesBack) {
		return database.Every(b)
	}
	codec, inserted, canceled := packed.New(b.Schema), map[string][]int{}, make([]bool, b.Len())
	var values []byte
	for row := range b.Len() {
		values = codec.Append(values[:0], b.Columns, row)
		if equal := inserted[string(values)]; !batch.TakesBack(b.Kind(row)) {
			inserted[string(values)] = append(equal, row)
		} else if len(equal) > 0 {
			inserted[string(values)], canceled[equal[0]], canceled[row] = equal[1:], true, true
		}
	}
	inserts, deletes := database.SplitDeletes(b, slices.DeleteFunc(database.Every(b), func(row int32) bool { return canceled[row] }), nil, nil)
	return append(deletes, inserts...)
}
