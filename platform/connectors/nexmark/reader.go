package nexmark

import (
	"context"
	"io"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// The maximum size of a batch. A table with few rows skips many events, so a batch also ends after maxEvents events,
// which lets the reader notice a canceled context.
const (
	maxRows   = 4096
	maxBytes  = 1 << 20
	maxEvents = 1 << 20
)

type reader struct {
	*source
	maker
	next    uint64
	builder *batch.Builder
	columns []*frame.ColumnBuilder
}

func newReader(s *source, next uint64) *reader {
	r := &reader{source: s, next: next, builder: batch.NewBuilder(s.columns)}
	r.maker.rate, r.maker.want = s.rate, s.want
	r.buffer = make([]byte, 0, 2048)
	for i := range s.columns.Fields {
		r.columns = append(r.columns, r.builder.Column(i))
	}
	return r
}

// Next generates rows.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if err := ctx.Err(); err != nil {
		return connector.Fetch{}, err
	}
	if r.next >= r.last {
		return connector.Fetch{}, io.EOF
	}
	var fetch connector.Fetch
	metered(func() { fetch = r.fetch(fetchsize.From(ctx)) })
	return fetch, nil
}

func (r *reader) fetch(limit *fetchsize.Limit) connector.Fetch {
	size := 0
	for n := 0; n < maxEvents && r.next < r.last && r.builder.Len() < maxRows && size < maxBytes && !limit.Reached(r.builder.Len()); n++ {
		kind := kindOf(r.next)
		if r.kind == kind || r.kind == kinds {
			r.make(r.next, kind)
			r.append(kind)
			r.builder.EndRow(r.now * 1000)
			size += len(r.buffer) + 8*len(r.columns)
		}
		r.next += r.splits
	}
	fetch := connector.Fetch{After: r.Position(), Bytes: size}
	if r.builder.Len() > 0 {
		fetch.Batch = r.builder.Finish("", 0)
	}
	if r.last < ^uint64(0) && r.next < r.last {
		fetch.Lag = (r.last - r.next) / r.splits
	}
	return fetch
}

// append appends the generated event.
func (r *reader) append(kind int) {
	if r.kind < kinds {
		r.values(r.columns, r.row)
		return
	}
	for i, w := range r.row {
		c := r.columns[i]
		switch w.column {
		case typeOfEvent:
			c.AppendInt32(int32(kind))
		case timeOfEvent:
			c.AppendInt64(r.now * 1000)
		case kind:
			c.AppendStruct()
			for j, m := range r.members[kind] {
				r.value(c.Child(j), m)
			}
		default:
			c.AppendNull()
		}
	}
}

func (r *reader) values(columns []*frame.ColumnBuilder, row []wanted) {
	for i, w := range row {
		r.value(columns[i], w)
	}
}

func (r *reader) value(c *frame.ColumnBuilder, w wanted) {
	if w.text {
		c.AppendBytes(r.texts[w.column])
	} else {
		c.AppendInt64(r.ints[w.column])
	}
}

// Position returns the reader's position.
func (r *reader) Position() connector.Position {
	return appendPosition(make([]byte, 0, 32), r.next)
}

// Close does nothing.
func (*reader) Close() error { return nil }
