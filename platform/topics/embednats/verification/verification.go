// Package verification asks an embedded NATS server to check the files of a stream, because a NATS consumer silently skips a
// corrupt message. The package does not import the NATS server, so that clients need not link it.
package verification

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// ProbeSubject is the subject on which every embedded server replies immediately.
const ProbeSubject = "_weir.verify"

const (
	requestTimeout = 10 * time.Second
	probeTimeout   = 2 * time.Second
)

// Subject returns the subject of a server in a cluster. The name is empty for a single server.
func Subject(server string) string { return ProbeSubject + ".s" + hex.EncodeToString([]byte(server)) }

// Request names a range of messages, including both ends.
type Request struct {
	Stream string `json:"stream"`
	From   uint64 `json:"from"`
	To     uint64 `json:"to"`
	// Since excludes the messages that were stored earlier.
	Since time.Time `json:"since,omitzero"`
	// Quick lets the server rely on older results for a large range.
	Quick bool `json:"quick,omitempty"`
}

// Response covers the requested range, or a first part of it.
type Response struct {
	// Through is the last verified sequence, and End means that the stream has no later one.
	Through uint64 `json:"through,omitempty"`
	End     bool   `json:"end,omitempty"`
	// Damage describes a defect anywhere in this server's copy of the stream. Replicated means that the stream has other copies.
	Damage     string `json:"damage,omitempty"`
	Replicated bool   `json:"replicated,omitempty"`
	// Error is set if the check has failed.
	Error string `json:"error,omitempty"`
}

// ErrUnsupported reports a server that is external or of an earlier release.
var ErrUnsupported = errors.New("the NATS server cannot verify its files")

// silent has the value true for the ID of an external server on which a subscriber receives the requests, so that they time out,
// and false for a server through which a response has arrived.
var silent sync.Map

// Ask sends one request to a server.
func Ask(ctx context.Context, nc *nats.Conn, server string, r Request) (response Response, err error) {
	id := nc.ConnectedServerId()
	known, _ := silent.Load(id)
	if known == true {
		return response, ErrUnsupported
	}
	data, err := json.Marshal(r)
	if err != nil {
		return response, err
	}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	m, err := nc.RequestWithContext(limited, Subject(server), data)
	if errors.Is(err, nats.ErrNoResponders) || err != nil && ctx.Err() == nil && known == nil && isSilent(nc) {
		return response, ErrUnsupported
	}
	if err == nil {
		silent.Store(id, false)
		err = json.Unmarshal(m.Data, &response)
	}
	if err == nil && response.Error != "" {
		err = errors.New(response.Error)
	}
	if err != nil {
		return response, fmt.Errorf("cannot verify the files of stream %s: %w", r.Stream, err)
	}
	return response, nil
}

// isSilent reports whether the server responds to a ping, but not to a probe.
func isSilent(nc *nats.Conn) bool {
	id := nc.ConnectedServerId()
	if nc.FlushTimeout(probeTimeout) != nil {
		return false
	}
	if _, err := nc.Request(ProbeSubject, nil, probeTimeout); !errors.Is(err, nats.ErrTimeout) || nc.FlushTimeout(probeTimeout) != nil || id != nc.ConnectedServerId() {
		return false
	}
	silent.Store(id, true)
	return true
}

// AskAll repeats Ask until the range is verified or damage is found.
func AskAll(ctx context.Context, nc *nats.Conn, server string, r Request) (Response, error) {
	for {
		response, err := Ask(ctx, nc, server, r)
		if err != nil || response.Damage != "" || response.End || response.Through >= r.To {
			return response, err
		}
		r.From = response.Through + 1
	}
}
