package embednats

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/topics/embednats/filestore/streamsync"
)

// scanInChunks returns the responses in a stream, and the size of its incomplete last message.
func scanInChunks(stream []byte, size func() int) (responses []string, incomplete int, err error) {
	s := scanner{response: func(payload []byte) { responses = append(responses, string(payload)) }}
	for len(stream) > 0 && err == nil {
		n := min(size(), len(stream))
		err, stream = s.scan(stream[:n]), stream[n:]
	}
	return responses, s.incomplete(), err
}

func TestTheScannerFindsTheResponsesOfGeneratedStreams(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range 200 {
		var stream []byte
		var want []string
		for range r.IntN(20) {
			payload := strings.Repeat("MSG a 1 2\r\n", 400)[:r.IntN(1<<r.IntN(12))]
			start := []string{"MSG a 1", "HMSG a 1 0", "MSG a 1 reply", "HMSG a 1 reply 0", "pub\ta", "HPUB a reply 0", ""}[r.IntN(7)]
			if start == "" {
				stream = append(stream, "PING\r\nSUB a 12\r\n"...)
				continue
			}
			if stream = fmt.Appendf(stream, "%s  %d\r\n%s\r\n", start, len(payload), payload); start == "MSG a 1" || start == "HMSG a 1 0" {
				want = append(want, payload)
			}
		}
		got, incomplete, err := scanInChunks(append(stream, "PUB a 1000\r\nxy"...), func() int { return 1 + r.IntN(1<<r.IntN(12)) })
		if !slices.Equal(got, want) || incomplete != 1002 || err != nil {
			t.Fatalf("%q: got %q, %d incomplete bytes and %v", stream, got, incomplete, err)
		}
	}
}

func FuzzScanner(f *testing.F) {
	f.Add([]byte("MSG a 1 9\r\n{\"seq\":1}\r\nHMSG a 1 0 0\r\n\r\nPUB a 5\r\nx"), uint8(3))
	f.Fuzz(func(t *testing.T, stream []byte, chunk uint8) {
		want, left, wantErr := scanInChunks(stream, func() int { return len(stream) })
		got, incomplete, err := scanInChunks(stream, func() int { return 1 + int(chunk) })
		if !slices.Equal(got, want) || incomplete != left || (err == nil) != (wantErr == nil) {
			t.Fatalf("in chunks: %q, %d, %v; whole: %q, %d, %v", got, incomplete, err, want, left, wantErr)
		}
		parseAckSubject(stream)
		for _, payload := range got {
			w := inputWatch{relay: &relay{port: &clientPort{copies: newConsumerCopies(nil)}}}
			for _, read := range storedReads {
				read.watch(&w, consumerID{}, []byte(payload))
			}
			addResponse(new(streamsync.Write), []byte(payload))
		}
	})
}
