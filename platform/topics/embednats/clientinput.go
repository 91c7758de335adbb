package embednats

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/nats-io/nats-server/v2/server"
)

// clientInput passes the input of a client with a token to the server, through a confinement if its grant has an inbox.
// The grant depends on the first line, so the rest waits until the server has authenticated the client.
type clientInput struct {
	server io.Writer
	// granted receives the client's grant. It is nil afterward.
	granted     <-chan *Grant
	consumers   consumerDirectory
	ended       <-chan struct{}
	confinement *confinement // nil for a client with all permissions
	grant       *Grant       // nil until it is known, and for a client without a token
}

func (in *clientInput) namespace() string {
	if in.grant == nil {
		return ""
	}
	return in.grant.Namespace
}

// mayPublish returns false for a client that has not been authenticated yet.
func (in *clientInput) mayPublish(subject string) bool {
	return in.granted == nil && (in.grant == nil || slices.ContainsFunc(in.grant.Publish, func(p string) bool { return server.SubjectMatchesFilter(subject, p) }))
}

func (in *clientInput) Write(chunk []byte) (int, error) {
	size := len(chunk)
	if end := bytes.IndexByte(chunk, '\n') + 1; in.granted != nil && end > 0 {
		if _, err := in.server.Write(chunk[:end]); err != nil {
			return 0, err
		}
		select {
		case grant := <-in.granted:
			if in.granted, in.grant, chunk = nil, grant, chunk[end:]; grant.Inbox != "" {
				in.confinement = newConfinement(grant, in.consumers)
			}
		case <-in.ended:
			return 0, context.Canceled
		}
	}
	if len(chunk) == 0 {
		return size, nil
	}
	var rejection error
	if in.confinement != nil {
		chunk, rejection = in.confinement.filter(chunk)
	}
	_, err := in.server.Write(chunk)
	return size, cmp.Or(rejection, err)
}
