package viewsource

import (
	"encoding/json"
	"math/rand/v2"

	"github.com/weirstream/weir/abi/key"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// converter turns the responses for one table into batches of Updates.
type converter struct {
	at       position
	snapshot int64 // see SnapshotColumn
	out      *batch.Builder
}

// fetch converts a response. The end of a snapshot is in the same batch as the first cursor that can be resumed, so a
// restart before it begins another snapshot.
func (r *converter) fetch(m *weirv1.FollowViewResponse) (f connector.Fetch) {
	if m.GetSnapshot() {
		r.snapshot = rand.Int64() | 1 //nolint:gosec // it only has to differ from earlier ones
	}
	for _, e := range m.GetEntries() {
		r.add(int32(key.Hash(e.GetKey())%buckets), e.GetKey(), e.GetRows())
		f.Bytes += len(e.GetKey()) + len(e.GetRows())
	}
	if m.GetConsistent() && r.snapshot != 0 {
		for bucket := range int32(buckets) {
			r.add(bucket, nil, nil)
		}
		r.snapshot = 0
	}
	if r.out.Len() > 0 {
		f.Batch = r.out.Finish("", 0)
	}
	r.at.Cursor = m.GetCursor()
	f.After, f.Drained = r.Position(), m.GetConsistent()
	return f
}

func (r *converter) add(bucket int32, by, rows []byte) {
	r.out.Column(BucketColumn).AppendInt32(bucket)
	if by == nil {
		r.out.Column(KeyColumn).AppendNull()
	} else {
		r.out.Column(KeyColumn).AppendBytes(by)
	}
	r.out.Column(RowsColumn).AppendBytes(rows)
	r.out.Column(SnapshotColumn).AppendInt64(r.snapshot)
	r.out.Column(TableColumn).AppendNull()
	r.out.EndRow(batch.NoTime)
}

// Position implements connector.Reader.
func (r *converter) Position() connector.Position {
	encoded, err := json.Marshal(r.at)
	if err != nil {
		panic("view source: cannot encode a position: " + err.Error())
	}
	return encoded
}

// SnapshotBytes is the size of the snapshot ID that precedes the rows of a key in the state of a mirror.
const SnapshotBytes = 8

// AppendUpdate adds the current rows of a key to a batch of Updates, outside of a snapshot.
func AppendUpdate(out *batch.Builder, by, rows []byte) {
	(&converter{out: out}).add(int32(key.Hash(by)%buckets), by, rows)
}
