package sink

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// StoredMarks returns the newest mark of each writer in a sink's items of the given kinds, without those of dead letters.
// snapshot.KindMarks describes the output before the checkpoint, and snapshot.KindPendingMarks the checkpoint's own.
func StoredMarks(ctx context.Context, blobs blob.Store, m *snapshot.Manifest, id string, kinds ...string) (map[string]uint64, error) {
	newest := map[string]uint64{}
	for _, kind := range kinds {
		for _, ref := range m.Items(id, kind) {
			var writers []writerMarks
			item, err := snapshot.OpenItem(ctx, blobs, ref)
			if err == nil {
				err = json.Unmarshal(slices.Concat(item.Data...), &writers)
			}
			if err != nil {
				return nil, fmt.Errorf("cannot read the marks of %s: %w", id, err)
			}
			for _, w := range writers {
				for _, mark := range w.Marks {
					if name := w.Writer.String(); w.Writer.Sink == id && !writesLetters(w.Writer) {
						newest[name] = max(newest[name], mark.Checkpoint)
					}
				}
			}
		}
	}
	return newest, nil
}

// StoredTransactions returns a sink's transactions in a checkpoint, without dead letters and retained output. They can be spilled.
func StoredTransactions(ctx context.Context, blobs blob.Store, m *snapshot.Manifest, id string) ([]connector.Transaction, error) {
	var items []snapshot.Item
	for _, ref := range m.Items(id, snapshot.KindSpill) {
		items = append(items, snapshot.Item{Kind: ref.Kind, Key: ref.Key, Stored: ref.Chunks})
	}
	for _, ref := range m.Items(id, snapshot.KindTransaction) {
		item, err := snapshot.OpenItem(ctx, blobs, ref)
		if err != nil {
			return nil, fmt.Errorf("cannot read the output of %s: %w", id, err)
		}
		items = append(items, item)
	}
	transactions, _, err := readItems(items, 0, 1, outputReader{blobs: blobs})
	return slices.DeleteFunc(transactions, func(t connector.Transaction) bool { return holdsLetters(t) || isBacklog(t) }), err
}

// outputReader is an operator.OutputStore that supports only Read.
type outputReader struct {
	operator.OutputStore
	blobs blob.Store
}

func (r outputReader) Read(ctx context.Context, piece snapshot.Chunk) ([]byte, error) {
	return snapshot.OpenChunk(ctx, r.blobs, piece)
}
