package mirrorkeys

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
	"github.com/weirstream/weir/platform/store/state"
)

// rowIDColumn is the key that is added to a table without one.
const rowIDColumn = "_weir_row_id"

// table describes the stored keys of a table.
type table struct {
	Source     *mirror.Table `json:"source"`
	Generation uint64        `json:"generation"` // counts the snapshots
	MarkedAt   int64         `json:"marked_at"`  // processing time in microseconds

	keyed      *mirror.Table  // of the output
	rows       *schema.Schema // of keyed
	key        []keyColumn
	others     []int
	generation []byte
	pruneAt    int64
}

type keyColumn struct {
	at     int
	format *packed.Format // nil for an integer
}

func (t *table) init() (err error) {
	t.keyed, t.generation = t.Source, binary.AppendUvarint(nil, t.Generation)
	if len(t.Source.Key) == 0 {
		id := mirror.Column{ID: math.MaxInt32, Name: rowIDColumn, Type: "utf8"}
		for slices.ContainsFunc(t.Source.Columns, func(c mirror.Column) bool { return c.Name == id.Name }) {
			id.Name += "_"
		}
		t.keyed = &mirror.Table{Name: t.Source.Name, Dialect: t.Source.Dialect, Columns: append(slices.Clone(t.Source.Columns), id), Key: []string{id.Name}}
	}
	if t.rows, err = t.keyed.Schema(); err != nil {
		return err
	}
	for _, name := range t.keyed.Key {
		c := keyColumn{at: t.rows.Index(name)}
		if c.at < 0 {
			return fmt.Errorf("key column %s not found", name)
		}
		if f := t.rows.Fields[c.at]; !f.Type.Kind.Integer() {
			alone, err := schema.New(f)
			if err != nil {
				return err
			}
			c.format = packed.NewWithSignedZero(alone)
		}
		t.key = append(t.key, c)
	}
	for at, c := range t.keyed.Columns {
		if !slices.Contains(t.keyed.Key, c.Name) {
			t.others = append(t.others, at)
		}
	}
	return nil
}

// continuesKeys reports whether the keys of an earlier definition identify the same rows, both in state and in the
// destination. The record key of several columns contains their names.
func (t *table) continuesKeys(old *table) bool {
	return slices.EqualFunc(old.key, t.key, func(a, b keyColumn) bool {
		from, to := old.keyed.Columns[a.at], t.keyed.Columns[b.at]
		widens := a.format == nil && b.format == nil && old.rows.Fields[a.at].Type.Kind <= t.rows.Fields[b.at].Type.Kind
		return from.ID == to.ID && (from.Type == to.Type || widens) && (from.Name == to.Name || len(t.key) == 1)
	})
}

// appendKey encodes the key of a row. Each column is one of the following, with big-endian numbers:
//
//	integer of any width (8 bytes)
//	length (4 bytes) | packed value
func (t *table) appendKey(dst []byte, b *batch.Batch, row int) []byte {
	for _, c := range t.key {
		if c.format == nil {
			dst = binary.BigEndian.AppendUint64(dst, uint64(b.Columns[c.at].IntAt(row)))
			continue
		}
		start := len(dst)
		dst = c.format.Append(append(dst, 0, 0, 0, 0), b.Columns[c.at:c.at+1], row)
		binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-4))
	}
	return dst
}

// appendDelete adds the row that deletes an encoded key.
func (t *table) appendDelete(out *batch.Builder, key []byte) error {
	for _, c := range t.key {
		switch {
		case c.format == nil && len(key) >= 8:
			out.Column(c.at).AppendInt(int64(binary.BigEndian.Uint64(key)))
			key = key[8:]
		case c.format != nil && len(key) >= 4 && int(binary.BigEndian.Uint32(key)) <= len(key)-4:
			end := 4 + binary.BigEndian.Uint32(key)
			if err := c.format.Read(key[4:end], out.Rows, c.at); err != nil {
				return err
			}
			key = key[end:]
		default:
			return state.ErrDamaged
		}
	}
	for _, at := range t.others {
		out.Column(at).AppendNull()
	}
	out.EndChange(batch.NoTime, batch.Delete)
	return nil
}
