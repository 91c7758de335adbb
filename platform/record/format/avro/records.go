package avro

import (
	"errors"
	"fmt"
	"io"

	"github.com/weirstream/weir/platform/record/format"
)

// EachRecord calls visit with the binary encoding of each record. The bytes are valid only during the call.
func (c *Container) EachRecord(visit func(record []byte) error) error {
	r := &rows{Container: c, place: format.Place{Block: c.first}}
	for {
		if err := r.open(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		for ; r.left > 0; r.left-- {
			begin := r.pos
			if r.over(r.typ, 0); r.failed != nil {
				return fmt.Errorf("%w: %w", errDamaged, r.failed)
			}
			if err := visit(r.src[begin:r.pos]); err != nil {
				return err
			}
		}
	}
}
