package embednats

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/topics/embednats/filestore"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/storecheck"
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
	return s.syncer.confirm(ctx, s.syncer.urgentRound(clientWrite{}))
}

// confirmation is the outcome of a round for the clients that wait for an acknowledgement.
type confirmation struct {
	done chan struct{}
	// loss is set if a message may have been written to a removed file. A round covers all streams, so it then confirms
	// nothing until JetStream has restarted. It is read after done is closed.
	loss error
}

// succeeded reports whether the acknowledgements can be sent.
func (c *confirmation) succeeded() bool { return isClosed(c.done) && c.loss == nil }

// confirm returns nil when the acknowledgements can be sent.
func (s *syncer) confirm(ctx context.Context, c *confirmation) error {
	if err := s.wait(ctx, c.done); err != nil {
		return err
	}
	if c.loss != nil {
		return fmt.Errorf("cannot confirm the write while JetStream restarts: %w", c.loss)
	}
	return nil
}

// streamChanges are the types of the JetStream API's responses that confirm a change to a stream.
var streamChanges = []string{
	server.JSApiStreamCreateResponseType, server.JSApiStreamUpdateResponseType, server.JSApiStreamDeleteResponseType,
	server.JSApiStreamPurgeResponseType, server.JSApiMsgDeleteResponseType,
}

// clientWrite describes the writes that some responses confirm.
type clientWrite struct {
	// streams have stored a message.
	streams []string
	// files are relative to JetStream's directory. The syncer does not find them by itself.
	files []string
}

// add reports whether the payload of a response can confirm a write. A false positive costs only the wait for a sync.
func (w *clientWrite) add(payload []byte) (confirms bool) {
	if !bytes.Contains(payload, []byte(`"io.nats.jetstream.api.`)) {
		if !bytes.Contains(payload, []byte(`"seq":`)) { // the acknowledgement of a message or a batch
			return false
		}
		_, name, _ := bytes.Cut(payload, []byte(`"stream":"`))
		name, _, _ = bytes.Cut(name, []byte(`"`))
		if n := len(w.streams); len(name) <= server.JSMaxNameLen && (n == 0 || w.streams[n-1] != string(name)) {
			w.streams = append(w.streams, string(name))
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
	files := consumerFiles(response.Stream, response.Name)
	w.files = append(w.files, files...)
	return files != nil
}

// consumerFiles returns paths relative to JetStream's directory, or nil for invalid names.
func consumerFiles(stream, name string) []string {
	if strings.ContainsAny(stream+name, "./\x00") || max(len(stream), len(name)) > server.JSMaxNameLen {
		return nil
	}
	dir := filepath.Join(server.DEFAULT_GLOBAL_ACCOUNT, filestore.StreamsDir, stream, filestore.ConsumersDir, name)
	return []string{filepath.Join(dir, server.JetStreamMetaFile), filepath.Join(dir, server.JetStreamMetaFileSum), filepath.Join(dir, storecheck.ConsumerState), dir, filepath.Dir(dir)}
}
