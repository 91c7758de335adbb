package iceberg

import (
	"context"
	"errors"
	"fmt"

	"github.com/apache/iceberg-go/table/dv"

	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxVectorBytes limits the stored size of a deletion vector.
const maxVectorBytes = 64 << 20

// readVector returns the positions in a deletion vector, which is a bitmap at an offset of a Puffin file.
func (s *scan) readVector(ctx context.Context, d liveFile) ([]int64, error) {
	invalid := func(err error) error {
		return fmt.Errorf("%w: cannot read a deletion vector in %s: %w", connector.ErrPermanent, d.FilePath(), err)
	}
	offset, size := d.ContentOffset(), d.ContentSizeInBytes()
	switch {
	case d.ReferencedDataFile() == nil || offset == nil || size == nil || *offset < 0 || *size < 0 || *size > d.FileSizeBytes()-*offset || d.Count() < 0:
		return nil, invalid(errors.New("its manifest entry has no valid data file, offset, size or row count"))
	case *size > maxVectorBytes || d.Count() > maxHeldDeletes:
		return nil, invalid(fmt.Errorf("it exceeds the limit of %d rows or %d MiB; compact the table with another engine", maxHeldDeletes, maxVectorBytes>>20))
	}
	blob, err := s.files.readRange(ctx, d.FilePath(), *offset, *size)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.FilePath(), err)
	}
	rows, err := decodeVector(blob, d.Count())
	if err != nil {
		return nil, invalid(err)
	}
	return rows, nil
}

// decodeVector verifies the checksum and the number of positions of a deletion vector, and returns the positions.
func decodeVector(blob []byte, count int64) (rows []int64, err error) {
	err = panics.Catch(func() error {
		bitmap, err := dv.DeserializeDV(blob, count)
		if err != nil {
			return err
		}
		rows = make([]int64, 0, count)
		for position := range bitmap.Positions() {
			rows = append(rows, int64(position))
		}
		return nil
	})
	return rows, err
}
