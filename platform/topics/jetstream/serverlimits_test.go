package jetstream

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/record/connector"
)

// serveWithLimits starts a server with limits for JetStream as a whole and for the client's account.
func serveWithLimits(t *testing.T, ofServer, ofAccount string) *nats.Conn {
	t.Helper()
	path := filepath.Join(t.TempDir(), "nats.conf")
	config := "jetstream { limits { " + ofServer + " } }\naccounts { A { jetstream { " + ofAccount + " }, users [{user: a, password: a}] } }"
	written := os.WriteFile(path, []byte(config), 0o600)
	options, err := server.ProcessConfigFile(path)
	if err := errors.Join(written, err); err != nil {
		t.Fatal(err)
	}
	options.DontListen, options.NoSigs, options.StoreDir = true, true, t.TempDir()
	s, err := server.NewServer(options)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	nc, err := nats.Connect("", nats.InProcessServer(s), nats.UserInfo("a", "a"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(nc.Close)
	return nc
}

func TestTopicsWorkWithinTheLimitsOfAServer(t *testing.T) {
	const transactions = 40 // each of them is one message
	for name, c := range map[string]struct{ server, account string }{
		"a size limit is required":       {account: "max_bytes_required: true"},
		"a small size limit is required": {account: "max_bytes_required: true, disk_max_stream_bytes: 2MB"},
		"small requests":                 {server: "max_request_batch: 3"},
		"requests for one message":       {server: "max_request_batch: 1"},
		"a short duplicate window":       {server: `duplicate_window: "100ms"`},
		"few consumers by default":       {server: "default_max_consumers: 2"},
	} {
		t.Run(name, func(t *testing.T) {
			nc := serveWithLimits(t, c.server, c.account)
			topic := create(t, nc, Topic{Name: "t", Partitions: 1, MaxBytes: 1 << 20})
			s := sinkOf(t, nc, SinkConfig{Topic: topic})
			w := writerOf(t, s, 0)
			for i := range transactions {
				writeRows(t, w, makeRows(i, 1, 1))
				publish(t, s, prepare(t, w, uint64(i+1)))
			}
			for range 3 {
				openSplit(t, sourceOf(t, nc, SourceConfig{Topic: topic, Bound: connector.Unbounded}), 0, nil)
			}
			if got := numbers(t, nc, topic, true)["k0"]; len(got) != transactions {
				t.Errorf("read %v, want %d rows", got, transactions)
			}
		})
	}
}

func TestATopicWithoutARequiredSizeLimitNamesTheFlag(t *testing.T) {
	err := Create(t.Context(), serveWithLimits(t, "", "max_bytes_required: true"), Topic{Name: "t", Partitions: 1, Incarnation: 1})
	if !errors.Is(err, ErrSizeRequired) {
		t.Error(err)
	}
}

func TestTheDuplicateWindowFollowsTheServerLimitAndTheMaximumAge(t *testing.T) {
	nc := serveWithLimits(t, `duplicate_window: "60s"`, "")
	topic := create(t, nc, Topic{Name: "t", Partitions: 1})
	expect := func(want time.Duration, err error) {
		t.Helper()
		standing, checked := Check(t.Context(), nc, topic)
		if err := errors.Join(err, checked); err != nil || standing.DuplicateWindow != want {
			t.Errorf("the window is %s, want %s; error: %v", standing.DuplicateWindow, want, err)
		}
	}
	expect(time.Minute, Create(t.Context(), nc, topic))
	topic.MaxAge = 30 * time.Second
	expect(30*time.Second, SetLimits(t.Context(), nc, topic))
	topic.MaxAge = time.Hour
	expect(time.Minute, SetLimits(t.Context(), nc, topic))

	config := topic.config()
	config.Duplicates = formerWindow
	_, err := natsJS(t, nc).UpdateStream(t.Context(), config)
	expect(formerWindow, errors.Join(err, Create(t.Context(), nc, topic))) // as if it was created under another limit
	expect(time.Minute, Renew(t.Context(), nc, topic))
}
