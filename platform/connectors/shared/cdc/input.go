package cdc

import (
	"bufio"
	"io"
)

const inputBuffer = 256 << 10

// Input is a buffered connection to a log. Between two messages, the wait for it can be interrupted without harm.
type Input struct {
	*bufio.Reader
	// Peeked is the size of the last message if that is still in the buffer.
	Peeked int
	// BeforeWait can be nil. It is called before each wait between two messages.
	BeforeWait func() error

	waiting bool // a goroutine owns Reader until it sends to filled
	filled  chan error
}

// NewInput returns an Input. Closing the connection releases it.
func NewInput(r io.Reader) *Input {
	return &Input{Reader: bufio.NewReaderSize(r, inputBuffer), filled: make(chan error, 1)}
}

// Buffered reports whether more data is available without waiting for the server.
func (in *Input) Buffered() bool { return !in.waiting && in.Reader.Buffered() > in.Peeked }

// Advance discards the last message.
func (in *Input) Advance() error {
	_, err := in.Discard(in.Peeked)
	in.Peeked = 0
	return err
}

// await waits for data or for a signal. After a signal, it must be called again before anything is read.
func (in *Input) await(wake <-chan struct{}) (readable bool, err error) {
	if !in.waiting {
		if err = in.Advance(); err == nil && in.BeforeWait != nil {
			err = in.BeforeWait()
		}
		if err != nil {
			return false, err
		}
		in.waiting = true
		go func() {
			_, err := in.Peek(1)
			in.filled <- err
		}()
	}
	select {
	case err = <-in.filled:
		in.waiting = false
		return err == nil, err
	case <-wake:
		return false, nil
	}
}
