package embednats

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

// acknowledgeTimeout limits the wait for a disk that neither completes nor fails a sync.
const acknowledgeTimeout = time.Minute

// Acknowledge waits until the caller can acknowledge the messages that the server has stored so far. Concurrent callers
// share a sync. s can be nil.
func (s *Server) Acknowledge(ctx context.Context) error {
	if s == nil || s.syncer == nil || s.early {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, acknowledgeTimeout)
	defer cancel()
	return s.syncer.Confirm(ctx, s.syncer.Urgent(streamsync.Write{}))
}

// streamChanges are the types of the JetStream API's responses that confirm a change to a stream.
var streamChanges = []string{
	server.JSApiStreamCreateResponseType, server.JSApiStreamUpdateResponseType, server.JSApiStreamDeleteResponseType,
	server.JSApiStreamPurgeResponseType, server.JSApiMsgDeleteResponseType,
}

// addResponse reports whether the payload of a response can confirm a write, which it adds to w.
// A false positive costs only the wait for a sync.
func addResponse(w *streamsync.Write, payload []byte) (confirms bool) {
	if !bytes.Contains(payload, []byte(`"io.nats.jetstream.api.`)) {
		if !bytes.Contains(payload, []byte(`"seq":`)) { // the acknowledgement of a message or a batch
			return false
		}
		_, name, _ := bytes.Cut(payload, []byte(`"stream":"`))
		name, _, _ = bytes.Cut(name, []byte(`"`))
		if n := len(w.Streams); len(name) <= server.JSMaxNameLen && (n == 0 || w.Streams[n-1] != string(name)) {
			w.Streams = append(w.Streams, string(name))
		}
		return true
	}
	var response struct {
		Type   string `json:"type"`
		Stream string `json:"stream_name"`
		Name   string `json:"name"`
		Config struct {
			InMemory bool `json:"mem_storage"`
		} `json:"config"`
	}
	if json.Unmarshal(payload, &response) != nil || response.Type == "" {
		return true
	}
	if response.Type != server.JSApiConsumerCreateResponseType {
		return slices.Contains(streamChanges, response.Type)
	}
	if response.Config.InMemory {
		return false
	}
	return w.AddConsumer(response.Stream, response.Name)
}
