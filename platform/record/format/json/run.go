package json

import (
	"sync"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/format"
)

// recordRun holds records that are decoded member by member: the first member of each, then the second, and so on. Within a
// record, each offset depends on the previous value. Across records, the CPU can overlap the work.
type recordRun struct {
	text    []byte   // the records, each between zeros; see Decoder.pad
	records [][]byte // the records that have been regular so far
	starts  [format.MaxRunRecords]int
	next    [format.MaxRunRecords]int   // the offset in text of each record's next member
	values  [format.MaxRunRecords]int64 // see pattern.value
}

var recordRuns = sync.Pool{New: func() any { return new(recordRun) }}

// DecodeRun implements format.RunDecoder for records that have the members of the previous one, in the same order.
func (d *Decoder) DecodeRun(b *batch.Builder, values [][]byte) int {
	o := d.root
	if d.builder != b || o.members == 0 || o.members > len(o.last) {
		return 0
	}
	r, base, padded := recordRuns.Get().(*recordRun), b.Column(0).Len(), d.padded
	r.load(values)
	d.matching = hasPatterns
	for k := 0; k < o.members && len(r.records) > 0; k++ {
		if field := o.last[k].field; field >= 0 && o.fields[field].col.Len() != base {
			r.records = nil // the name is repeated
		}
		r.records = r.records[:d.readMembers(r, k)]
	}
	rows := o.fillAbsent(base, r.complete())
	b.Rows.Truncate(base + rows)
	d.matching, d.padded, r.records = false, padded, nil
	recordRuns.Put(r)
	return rows
}

func (r *recordRun) load(records [][]byte) {
	size := patternBytes
	for i, record := range records {
		if len(record) == 0 || record[0] != '{' {
			records = records[:i]
			break
		}
		r.starts[i], r.next[i] = size, size+1
		size += len(record) + patternBytes
	}
	if r.records = records; len(r.text) < size {
		r.text = make([]byte, 2*size)
	}
	for i, record := range records {
		end := r.starts[i] + copy(r.text[r.starts[i]:], record)
		*(*[patternBytes]byte)(r.text[end:]) = [patternBytes]byte{}
	}
}

// readMembers reads member k of the records, up to the first irregular one. It returns the number of records read.
func (d *Decoder) readMembers(r *recordRun, k int) int {
	p, n, delimiter := &d.root.patterns[k], len(r.records), byte(',')
	if k == d.root.members-1 {
		delimiter = '}'
	}
	for i := 0; i < n; i++ {
		if hasPatterns && (p.strings || p.integers) {
			end := i + matchColumn(&r.text[0], p, r.next[i:n], &r.values[i], delimiter)
			if i = r.appendMatches(p, i, end); i < end || i == n {
				return i
			}
		}
		start := r.starts[i]
		d.src, d.pos, d.padded = r.records[i], r.next[i]-start, r.text[start-patternBytes:]
		if !d.readMember(k) || d.blanks() != delimiter {
			return i
		}
		r.next[i] = start + d.pos + 1
	}
	return n
}

// appendMatches appends the matched values of a range of records. It returns the index of the first value that is out of range
// for its column, or end.
func (r *recordRun) appendMatches(p *pattern, start, end int) int {
	if p.node == nil {
		return end
	}
	switch column, values := p.node.col, r.values[start:end]; p.node.typ.Kind {
	case schema.Utf8:
		for i, offset := range values {
			column.AppendBytes(r.text[offset : r.next[start+i]-len(`",`)])
		}
	case schema.Int64:
		view := frame.Fixed(p.node.typ, values, nil)
		column.AppendRange(&view, 0, len(values))
	default:
		for i, v := range values {
			if !column.AppendInt(v) {
				return start + i
			}
		}
	}
	return end
}

// readMember reads member k of the current record, and reports whether it has the expected name and a valid value.
func (d *Decoder) readMember(k int) bool {
	d.names, d.ends = d.names[:0], d.ends[:0]
	d.blanks()
	m := d.root.expected(k, d.src[d.pos:])
	if m == nil {
		return false
	}
	if d.pos += len(m.text); m.field < 0 {
		return d.skip(1) == nil
	}
	n := &d.root.fields[m.field]
	return d.common(n) || d.item(n, 1) == nil
}

// complete returns the number of leading records that have only white space left.
func (r *recordRun) complete() int {
	for i, record := range r.records {
		if at := r.next[i] - r.starts[i]; at < len(record) && (&scanner{src: record, pos: at}).end() != nil {
			return i
		}
	}
	return len(r.records)
}

// fillAbsent appends NULLs to the columns without a member, and returns rows. It returns 0 if Decoder.absent could report an
// error or a warning.
func (o *object) fillAbsent(base, rows int) int {
	for i := range o.fields {
		n := &o.fields[i]
		if n.col.Len() != base {
			continue
		}
		if !n.typ.Nullable || n.suspect != nil && !n.suspect.reported {
			return 0
		}
		for range rows {
			n.col.AppendNull()
		}
	}
	return rows
}
