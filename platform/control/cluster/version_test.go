package cluster

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

// controllers are those of another version, which this build cannot be.
type controllers struct {
	weirv1connect.UnimplementedClusterServiceHandler
	oldest, newest, joined uint32
}

func (c *controllers) About(context.Context, *connect.Request[weirv1.AboutRequest]) (*connect.Response[weirv1.AboutResponse], error) {
	return connect.NewResponse(&weirv1.AboutResponse{OldestProtocol: c.oldest, NewestProtocol: c.newest, Version: "v9"}), nil
}

func (c *controllers) Join(_ context.Context, r *connect.Request[weirv1.JoinRequest]) (*connect.Response[weirv1.JoinResponse], error) {
	c.joined = r.Msg.GetProtocol()
	return connect.NewResponse(&weirv1.JoinResponse{Epoch: 1}), nil
}

func TestAWorkerSpeaksTheNewestProtocolThatTheControllersKnowToo(t *testing.T) {
	for _, c := range []struct {
		oldest, newest, joined uint32
		refusal                string
	}{
		{OldestProtocol, Protocol, Protocol, ""},
		{Protocol, Protocol + 1, Protocol, ""}, // controllers are upgraded first
		{OldestProtocol, OldestProtocol, OldestProtocol, ""},
		{0, OldestProtocol - 1, 0, "upgrade the controllers first"},
		{Protocol + 1, Protocol + 2, 0, "upgrade this worker"},
	} {
		t.Run(fmt.Sprintf("%d to %d", c.oldest, c.newest), func(t *testing.T) {
			there := &controllers{oldest: c.oldest, newest: c.newest}
			mux := http.NewServeMux()
			mux.Handle(weirv1connect.NewClusterServiceHandler(there))
			front := httptest.NewServer(mux)
			defer front.Close()
			_, err := NewClient(front.Client(), front.URL).Join(t.Context(), Joining{ID: "w", Protocol: Protocol})
			if c.refusal == "" && (err != nil || there.joined != c.joined) {
				t.Errorf("joined with protocol %d, want %d: %v", there.joined, c.joined, err)
			}
			if c.refusal != "" && (!errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), c.refusal) || !strings.Contains(err.Error(), "version v9")) {
				t.Errorf("%v, want %q", err, c.refusal)
			}
		})
	}
}

var update = flag.Bool("update", false, "write what the newest protocol says into testdata; older files stay")

// Each file has what a worker and a leader of a protocol said, as hexadecimal
// lines: a report, then words.
func TestMessagesOfEveryProtocolThatIsTakenInAreUnderstood(t *testing.T) {
	file := func(protocol int) string { return fmt.Sprintf("testdata/protocol-%d.txt", protocol) }
	if *update {
		var out bytes.Buffer
		m, err := reportMessage(everyReport())
		messages := []proto.Message{m}
		for _, w := range everyWord() {
			m, werr := WordMessage(w)
			err = errors.Join(err, werr)
			messages = append(messages, m)
		}
		for _, m := range messages {
			b, merr := proto.MarshalOptions{Deterministic: true}.Marshal(m)
			err = errors.Join(err, merr)
			fmt.Fprintf(&out, "%x\n", b)
		}
		if err := errors.Join(err, os.WriteFile(file(Protocol), out.Bytes(), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	for protocol := OldestProtocol; protocol <= Protocol; protocol++ {
		text, err := os.ReadFile(file(protocol))
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSuffix(string(text), "\n"), "\n")
		read := func(line string, m proto.Message) {
			t.Helper()
			b, err := hex.DecodeString(line)
			if err == nil {
				err = proto.Unmarshal(b, m)
			}
			if err != nil {
				t.Fatalf("protocol %d: %v", protocol, err)
			}
		}
		var report weirv1.ReportRequest
		read(lines[0], &report)
		if got, err := ReportOf(&report); err != nil || !reflect.DeepEqual(got, everyReport()) {
			t.Errorf("protocol %d: a report is read as\n%+v, %v, it was\n%+v", protocol, got, err, everyReport())
		}
		words := everyWord()
		if len(lines) != 1+len(words) {
			t.Fatalf("protocol %d: %d lines for %d words", protocol, len(lines), len(words))
		}
		for i, want := range words {
			var m weirv1.FollowResponse
			read(lines[1+i], &m)
			if got, err := wordOf(&m); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("protocol %d: a word is heard as\n%+v, %v, it was\n%+v", protocol, got, err, want)
			}
		}
	}
}
