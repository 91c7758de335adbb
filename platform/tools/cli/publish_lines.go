package cli

import (
	"errors"
	"io"
	"time"
)

// linger is how long a record from a slow pipe waits for company.
const linger = 100 * time.Millisecond

// errLinger says that nothing came for a while: what is gathered should go.
var errLinger = errors.New("the input is idle")

// pausing reads a stream beside the work, so that a quiet pipe does not hold back
// what came before: a Read that would wait for long ends with errLinger, and the
// next one goes on.
type pausing struct {
	chunks chan []byte
	free   chan []byte
	failed error // set before chunks is closed
	rest   []byte
	held   []byte // the buffer of rest
}

// newPausing reads r from a goroutine of its own, which ends with the stream. A
// read of standard input cannot be interrupted; that goroutine ends with the process.
func newPausing(r io.Reader, stop <-chan struct{}) *pausing {
	p := &pausing{chunks: make(chan []byte), free: make(chan []byte, 2), failed: io.EOF}
	p.free <- make([]byte, inputBuffer)
	p.free <- make([]byte, inputBuffer)
	go p.run(r, stop)
	return p
}

func (p *pausing) run(r io.Reader, stop <-chan struct{}) {
	defer close(p.chunks)
	for {
		var buf []byte
		select {
		case buf = <-p.free:
		case <-stop:
			return
		}
		n, err := r.Read(buf[:inputBuffer])
		if n > 0 {
			select {
			case p.chunks <- buf[:n]:
			case <-stop:
				return
			}
		} else {
			p.free <- buf
		}
		if err != nil {
			p.failed = err
			return
		}
	}
}

// Read implements io.Reader.
func (p *pausing) Read(b []byte) (int, error) {
	if len(p.rest) == 0 {
		if p.held != nil {
			p.free <- p.held
			p.held = nil
		}
		chunk, err := p.next()
		if err != nil {
			return 0, err
		}
		p.rest, p.held = chunk, chunk
	}
	n := copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

// next waits for a chunk, but no longer than linger.
func (p *pausing) next() ([]byte, error) {
	select {
	case chunk, ok := <-p.chunks:
		return p.took(chunk, ok)
	default:
	}
	wait := time.NewTimer(linger)
	defer wait.Stop()
	select {
	case chunk, ok := <-p.chunks:
		return p.took(chunk, ok)
	case <-wait.C:
		return nil, errLinger
	}
}

func (p *pausing) took(chunk []byte, ok bool) ([]byte, error) {
	if !ok {
		return nil, p.failed
	}
	return chunk, nil
}
