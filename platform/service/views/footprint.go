package views

import (
	"context"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
)

// footprint reserves memory for a result while it grows, on behalf of the client that requested it.
type footprint struct {
	admission.Reservation
	bytes int64
}

func (f *footprint) add(ctx context.Context, bytes int) error {
	f.bytes += int64(bytes)
	return f.Resize(ctx, f.bytes)
}

func (f *footprint) release() {
	f.bytes = 0
	f.Release()
}

// maxScanBytes estimates the read buffers of a scan of a large view.
const maxScanBytes = 6 << 20

// scan visits a range of a table, and reserves the buffers that the scan requires for its duration.
func (f *footprint) scan(ctx context.Context, table *snapshot.Table, first, last uint64, visit func(state.Entry) error) error {
	buffers := min(table.Blocks(first, last)*snapshot.BlockBytes, maxScanBytes)
	if err := f.add(ctx, buffers); err != nil {
		return err
	}
	if err := table.Range(ctx, first, last, visit); err != nil {
		return err
	}
	return f.add(ctx, -buffers)
}
