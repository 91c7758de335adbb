package batch

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/abi/key"
)

// EncodeFitting is Encode for rows whose keys may exceed the size limit. It passes each such row to
// refuse, with the reason and its physical index, and removes it. It takes the caller's reference
// to b and returns a reference to the remaining rows, which may be none.
func (k *Keyer) EncodeFitting(b *Batch, refuse func(reason string, b *Batch, row int) error) (*Batch, error) {
	err := k.Encode(b)
	if !errors.Is(err, key.ErrTooLong) {
		return released(b, err)
	}
	v := b.View()
	sel := make([]int32, 0, b.Len())
	var room []byte
	for i := range b.Len() {
		row := b.Row(i)
		if room = key.AppendRow(room[:0], k.cols, row); len(room) <= k.enc.Limit {
			sel = append(sel, int32(row))
			continue
		}
		reason := fmt.Sprintf("its key has %d bytes, but the limit is %d; use a shorter key column or a hash of it", len(room), k.enc.Limit)
		if err := refuse(reason, b, row); err != nil {
			return released(v, err)
		}
	}
	copy(v.Select(len(sel)), sel)
	return released(v, k.Encode(v))
}

// released returns b, or releases it if there is an error.
func released(b *Batch, err error) (*Batch, error) {
	if err != nil {
		b.Release()
		return nil, err
	}
	return b, nil
}
