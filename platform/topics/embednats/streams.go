package embednats

import (
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
)

// Stream is the progress of a stream.
type Stream struct {
	Last     uint64 // its last message's sequence
	Metadata map[string]string
}

// Streams returns the state of all streams by name. It is about 100 times cheaper than one request
// per stream.
func (s *Server) Streams() (map[string]Stream, error) { return streamProgress(s.launcher.get()) }

func streamProgress(s *server.Server) (map[string]Stream, error) {
	detail, err := s.JszAccount(&server.JSzOptions{Account: server.DEFAULT_GLOBAL_ACCOUNT, Streams: true, Config: true})
	if err != nil {
		return nil, fmt.Errorf("list streams: %w", err)
	}
	streams := make(map[string]Stream, len(detail.Streams))
	for _, one := range detail.Streams {
		streams[one.Name] = Stream{one.State.LastSeq, one.Config.Metadata}
	}
	return streams, nil
}
