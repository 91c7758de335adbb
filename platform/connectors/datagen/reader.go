package datagen

import (
	"context"
	"io"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// The maximum size of a batch, and how long a batch waits for rows.
const (
	maxRows  = 4096
	maxBytes = 1 << 20
	// A batch waits until the rows of this fraction of a second are due.
	partOfSecond = 100
)

type reader struct {
	*source
	*maker
	clock
	next uint64
}

// Next waits until rows are due and generates them.
func (r *reader) Next(ctx context.Context) (connector.Fetch, error) {
	if err := ctx.Err(); err != nil {
		return connector.Fetch{}, err
	}
	if r.next >= r.source.last {
		return connector.Fetch{}, io.EOF
	}
	most := uint64(max(1, min(maxRows, maxBytes/r.width)))
	left := (r.source.last-1-r.next)/r.splits + 1
	n := uint64(fetchsize.From(ctx).Take(int(min(most, left))))
	var lag uint64
	if r.paced {
		few := min(n, max(1, r.rate/r.splits/partOfSecond))
		if err := r.wait(ctx, r.next+(few-1)*r.splits); err != nil {
			return connector.Fetch{}, err
		}
		come := min(r.come(time.Now().UnixMicro()), r.source.last)
		if come > r.next {
			lag = (come-1-r.next)/r.splits + 1
		}
		n = min(n, max(few, lag))
		lag -= min(lag, n)
	} else if r.ends() {
		lag = left - n
	}
	for range n {
		r.row(r.next, r.at(r.next))
		if r.err != nil {
			r.builder.Reset()
			return connector.Fetch{}, connector.InvalidConfig(r.err)
		}
		r.next += r.splits
	}
	b := r.builder.Finish("", 0)
	return connector.Fetch{Batch: b, After: r.Position(), Bytes: int(n) * r.width, Lag: lag, Drained: r.paced && lag == 0}, nil
}

func (r *reader) ends() bool { return r.source.ends }

// Position returns the reader's position.
func (r *reader) Position() connector.Position {
	p := strconv.AppendUint(append(make([]byte, 0, 80), `{"row":`...), r.next, 10)
	p = strconv.AppendInt(append(p, `,"start":`...), r.start, 10)
	p = strconv.AppendUint(append(p, `,"rate":`...), r.rate, 10)
	return append(p, '}')
}

// Close does nothing.
func (*reader) Close() error { return nil }
