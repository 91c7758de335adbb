package embednats

import (
	"bytes"
	"context"
	"io"
)

// clientInput passes the input of a client with a token to the server, through a confinement if its grant has an inbox.
// The grant depends on the first line, so the rest waits until the server has authenticated the client.
type clientInput struct {
	server io.Writer
	// granted receives the inbox of the client's grant. It is nil afterward.
	granted     <-chan string
	ended       <-chan struct{}
	confinement *confinement // nil for a client with all permissions
}

func (in *clientInput) Write(chunk []byte) (int, error) {
	size := len(chunk)
	if end := bytes.IndexByte(chunk, '\n') + 1; in.granted != nil && end > 0 {
		if _, err := in.server.Write(chunk[:end]); err != nil {
			return 0, err
		}
		select {
		case inbox := <-in.granted:
			if in.granted, chunk = nil, chunk[end:]; inbox != "" {
				in.confinement = newConfinement(inbox)
			}
		case <-in.ended:
			return 0, context.Canceled
		}
	}
	if len(chunk) == 0 {
		return size, nil
	}
	if in.confinement != nil {
		if err := in.confinement.check(chunk); err != nil {
			return 0, err
		}
	}
	_, err := in.server.Write(chunk)
	return size, err
}
