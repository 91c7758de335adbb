package http

import (
	"context"
	"fmt"
	"io"

	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/record/connector"
)

const (
	// parsingCopies is how many copies of a response exist while it is split into rows.
	parsingCopies = 3
	// rowOverhead is the memory of a row in addition to its text.
	rowOverhead = 32
)

// reservation holds the memory of a poller's response.
type reservation struct {
	account *memory.Account
	bytes   int64
}

// resize changes the reservation. A retry would request the same response, so its error is permanent.
func (r *reservation) resize(bytes int64) error {
	if bytes <= r.bytes {
		r.account.Release(r.bytes - bytes)
	} else if err := r.account.Reserve(bytes - r.bytes); err != nil {
		return connector.Permanentf(err, "cannot buffer the response: %v", err)
	}
	r.bytes = bytes
	return nil
}

func (r *reservation) release() { _ = r.resize(0) } // only growth fails

// reservedReader extends a reservation by the copies of what it reads.
type reservedReader struct {
	from io.Reader
	*reservation
}

func (r reservedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if err := r.resize(r.bytes + parsingCopies*int64(n)); err != nil {
		return 0, err
	}
	return n, err
}

// readBody reads a response, and reserves the memory to parse it.
func (p *poller) readBody(from io.Reader) ([]byte, error) {
	body, err := io.ReadAll(reservedReader{io.LimitReader(from, maxPolled+1), &p.reserved})
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", p.host, err)
	case len(body) > maxPolled:
		return nil, connector.Permanentf(nil, "the response from %s exceeds %d MiB; request fewer rows at a time", p.host, maxPolled>>20)
	}
	return body, nil
}

// refresh replaces the rows with those of a new response, and keeps only these reserved.
func (p *poller) refresh(ctx context.Context) error {
	p.answer, p.next = nil, 0
	p.reserved.release()
	err := p.poll(ctx)
	if err == nil {
		bytes := 0
		for _, row := range p.answer {
			bytes += len(row) + rowOverhead
		}
		err = p.reserved.resize(int64(bytes))
	}
	if err != nil {
		p.reserved.release()
	}
	return err
}
