package mirrorkeys

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"strconv"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

const digestBytes = 16

func (o *Operator) change(t *table, rows *batch.Batch) (err error) {
	slot, now := o.slot(t.Source.Name), o.ctx.Clock()
	for row := 0; row < rows.Len() && err == nil; row++ {
		if o.key = t.appendKey(o.key[:0], rows, row); batch.TakesBack(rows.Kind(row)) {
			err = o.remove(slot, o.key, now)
		} else {
			err = o.ctx.State.PutEntry(slot, liveKeys, o.key, t.generation)
		}
	}
	if err != nil {
		return err
	}
	if err := o.pruneDeletes(t, slot, now, rows.Len()+pageKeys); err != nil {
		return err
	}
	return o.emit(mirror.Change, t, rows)
}

func (o *Operator) keep(t *table, rows *batch.Batch) (err error) {
	slot := o.slot(t.Source.Name)
	for row := 0; row < rows.Len() && err == nil; row++ {
		o.key = t.appendKey(o.key[:0], rows, row)
		if _, live := o.ctx.State.GetEntry(slot, liveKeys, o.key); live {
			err = o.ctx.State.PutEntry(slot, liveKeys, o.key, t.generation)
		}
	}
	return err
}

// changeKeyless identifies each row by the digest of its values and its number among the equal rows. Unlike retractions,
// such upserts can be compacted and repeated, and a truncation does not require the rows' values.
func (o *Operator) changeKeyless(t *table, rows *batch.Batch) error {
	slot, format, out := o.slot(t.Source.Name), packed.New(rows.Schema), batch.NewBuilder(t.rows)
	var values, id []byte
	for row := range rows.Len() {
		values = format.Append(values[:0], rows.Columns, row)
		sum := sha256.Sum256(values)
		o.key = append(o.key[:0], sum[:digestBytes]...)
		stored, _ := o.ctx.State.GetEntry(slot, duplicates, o.key)
		before, _ := binary.Uvarint(stored)
		after, kind := before+1, batch.Insert
		if batch.TakesBack(rows.Kind(row)) {
			if before == 0 {
				continue
			}
			after, kind = before-1, batch.Delete
		}
		if o.entry = binary.AppendUvarint(o.entry[:0], after); after == 0 {
			o.ctx.State.DeleteEntry(slot, duplicates, o.key)
		} else if err := o.ctx.State.PutEntry(slot, duplicates, o.key, o.entry); err != nil {
			return err
		}
		for c := range rows.Columns {
			out.Column(c).AppendFrom(&rows.Columns[c], row)
		}
		id = strconv.AppendUint(append(hex.AppendEncode(id[:0], o.key), '-'), max(before, after), 10)
		out.Column(len(rows.Columns)).AppendBytes(id)
		out.EndChange(batch.NoTime, kind)
	}
	if out.Len() == 0 {
		return nil
	}
	keyed := out.Finish("", 0)
	defer keyed.Release()
	return o.change(t, keyed)
}
