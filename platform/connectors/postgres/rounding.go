package postgres

import (
	"bytes"
	"context"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
)

var readExactNumbers = connector.Field{Name: formatoptions.ExactNumbers, Type: connector.Flag, Role: connector.RoleEncoding, Kinds: []schema.Kind{schema.Decimal}, Safeguard: true,
	Doc: "A value of a numeric without a precision becomes a dead letter if its DECIMAL column would round it."}

// checkRows rejects the rows that the table would change. Such rows never reach typeCheck, so it looks for a widened column itself.
func (s *statements) checkRows(ctx context.Context, b *batch.Batch, rows []int32) error {
	err := s.splitAndCheck(b, rows)
	if err == nil || time.Since(s.link.recheckedAt) < database.RecheckInterval {
		return err
	}
	s.link.recheckedAt = time.Now()
	detached := s.detached
	if err := s.replan(ctx); err != nil {
		return err
	}
	s.detached, s.replanned = detached, false // the next statement can be much later
	return s.splitAndCheck(b, rows)
}

func (s *statements) splitAndCheck(b *batch.Batch, rows []int32) (err error) {
	s.kept, s.gone = database.SplitDeletes(b, rows, s.kept[:0], s.gone[:0])
	s.gone, err = s.exactColumns.Check(b, s.kept, s.gone)
	return err
}

// roundNumeric appends the text of a numeric, rounded half away from zero to the given scale as a
// cast in PostgreSQL rounds it. NaN and infinity are appended unchanged.
func roundNumeric(dst, text []byte, scale int) []byte {
	point := bytes.IndexByte(text, '.')
	end := point + 1 + scale
	if point < 0 || scale < 0 || end >= len(text) {
		return append(dst, text...)
	}
	digits, negative := bytes.CutPrefix(text[:end], []byte{'-'})
	if negative {
		dst = append(dst, '-')
	}
	dst = append(append(dst, '0'), digits...) // the zero takes a carry
	for i := len(dst) - 1; text[end] >= '5'; i-- {
		if dst[i] == '.' {
			continue
		}
		if dst[i] != '9' {
			dst[i]++
			break
		}
		dst[i] = '0'
	}
	return bytes.TrimSuffix(dst, []byte{'.'})
}

// rounds reports whether reading the column as the given type can round it to a DECIMAL or a DOUBLE.
func (c *column) rounds(t *schema.Type) bool {
	k := c.kind
	for t.Kind == schema.List {
		t = t.Elem
	}
	for k.elem != nil {
		k = k.elem
	}
	return t.Kind == schema.Decimal && c.anyScale || t.Kind == schema.Float64 && (k.oid == numericOID || inferredKinds[k.oid] == schema.Int64)
}

func (r *tableReader) wasExact(name string) bool {
	return r.at.Catalog != nil && r.at.Catalog.Columns[name].Exact
}

// markExact completes a state that has just been read.
func (r *tableReader) markExact(now *catalogState) {
	for i := range r.cfg.Schema.Fields {
		f := &r.cfg.Schema.Fields[i]
		if c, err := r.table.find(f); err == nil {
			state := now.Columns[f.Name]
			state.Exact = r.wasExact(f.Name) || !c.rounds(&f.Type)
			now.Columns[f.Name] = state
		}
	}
}

// planRows returns a row reader that does not start to round a column because its type was widened.
func (r *tableReader) planRows(t *table) (*rowReader, error) {
	rows, err := newRowReader(t, r.cfg.Schema, r.cfg.Key, r.cfg.ExactFloats, r.cfg.ExactNumbers)
	if err != nil {
		return nil, err
	}
	for i := range r.cfg.Schema.Fields {
		f := &r.cfg.Schema.Fields[i]
		c, _ := t.find(f) // newRowReader has found it
		if c.rounds(&f.Type) && r.wasExact(f.Name) {
			for d, _ := rows.Columns[i].(*decoder); d != nil; d = d.items {
				d.round, d.exact = false, d.exact || d.typ.Kind == schema.Float64
			}
		}
		// An array or an unconstrained numeric can exceed its inferred type without having been widened.
		if r.cfg.FailOnOverflow && (f.Type.Kind != schema.List && !c.anyScale || inferType(c.kind, c).String() != f.Type.Null().String()) {
			rows.FailOnOverflow(i)
		}
	}
	return rows, nil
}
