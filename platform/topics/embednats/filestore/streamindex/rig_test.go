package streamindex

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// rig is a NATS server with the stream S, whose blocks have 32,000 bytes until the first restart.
type rig struct {
	t       *testing.T
	dir     string
	server  *server.Server
	js      jetstream.JetStream
	stream  jetstream.Stream
	config  jetstream.StreamConfig
	rebuilt atomic.Bool // NATS has rejected the index
}

func newRig(t *testing.T) *rig {
	r := start(t, t.TempDir())
	r.config = jetstream.StreamConfig{Name: "S", Subjects: []string{"s.>"}, MaxBytes: 100_000}
	r.stream = must(r.js.CreateStream(t.Context(), r.config))
	r.config.MaxBytes = -1
	r.update()
	return r
}

func start(t *testing.T, dir string) *rig {
	r := &rig{t: t, dir: dir}
	r.server = must(server.NewServer(&server.Options{JetStream: true, StoreDir: dir, DontListen: true, NoSigs: true}))
	r.server.SetLogger(r, false, false)
	r.server.Start()
	t.Cleanup(r.stop)
	if !r.server.ReadyForConnections(time.Minute) {
		t.Fatal("NATS did not start")
	}
	nc := must(nats.Connect("", nats.InProcessServer(r.server), nats.NoReconnect(), nats.Timeout(time.Minute)))
	r.js = must(jetstream.New(nc, jetstream.WithDefaultTimeout(time.Minute)))
	if s, err := r.js.Stream(t.Context(), "S"); !errors.Is(err, jetstream.ErrStreamNotFound) {
		r.stream, r.config = s, must(s, err).CachedInfo().Config
	}
	return r
}

func (r *rig) stop() {
	r.server.Shutdown()
	r.server.WaitForShutdown()
}

func (*rig) Noticef(string, ...any)      {}
func (*rig) Debugf(string, ...any)       {}
func (*rig) Tracef(string, ...any)       {}
func (r *rig) Errorf(f string, v ...any) { r.t.Logf(f, v...) }
func (r *rig) Fatalf(f string, v ...any) { r.t.Errorf(f, v...) }

func (r *rig) Warnf(f string, v ...any) {
	if strings.Contains(fmt.Sprintf(f, v...), "Recovering stream state from index errored") {
		r.rebuilt.Store(true)
	}
}

func (r *rig) update() { r.stream = must(r.js.UpdateStream(r.t.Context(), r.config)) }

func (r *rig) state() jetstream.StreamState { return must(r.stream.Info(r.t.Context())).State }

// publish stores about the given number of bytes.
func (r *rig) publish(rng *rand.Rand, bytes int) {
	subjects, largest := 1+rng.IntN(40), []int{600, 4000, 40_000}[rng.IntN(3)]
	for bytes > 0 {
		m := nats.NewMsg(fmt.Sprintf("s.%d.%s", rng.IntN(subjects), strings.Repeat("k", 1+600*(rng.IntN(50)/49))))
		if m.Data = make([]byte, rng.IntN(largest)); len(m.Data) > 0 {
			m.Data[0] = byte(rng.Uint32())
		}
		if rng.IntN(2) == 0 {
			m.Header.Set("H", fmt.Sprint(rng.Uint32()))
		}
		must(r.js.PublishMsg(r.t.Context(), m))
		bytes -= len(m.Data) + 50
	}
}

// summarize runs a Summarizer for which no block is too recent.
func (r *rig) summarize() {
	z := NewSummarizer(r.dir, func(context.Context) error { return nil })
	z.now = func() time.Time { return time.Now().Add(time.Hour) }
	check(z.step(r.t.Context()))
}

// contents describes everything that clients can observe of the stream, and the sequence of its next message.
func (r *rig) contents() []string {
	ctx := r.t.Context()
	s := must(r.stream.Info(ctx, jetstream.WithSubjectFilter(">"), jetstream.WithDeletedDetails(true))).State
	if s.Lost != nil && len(s.Lost.Msgs) > 0 && slices.Max(s.Lost.Msgs) < s.FirstSeq {
		s.Lost = nil // NATS reports the blocks that have expired since its index was written
	}
	lines := []string{string(must(json.Marshal(s)))}
	describe := func(m *jetstream.RawStreamMsg, err error) string {
		if err != nil {
			return err.Error()
		}
		return fmt.Sprintf("%d %d %s %v %d %.1x", m.Sequence, m.Time.UnixNano(), m.Subject, m.Header, len(m.Data), m.Data)
	}
	for sequence := s.FirstSeq; sequence <= s.LastSeq; sequence += 1 + s.Msgs/50 {
		lines = append(lines, describe(r.stream.GetMsg(ctx, sequence)))
	}
	for i := range 40 { // these use the first and the last block of a subject
		subject := fmt.Sprintf("s.%d.k", i)
		lines = append(lines, describe(r.stream.GetMsg(ctx, 1, jetstream.WithGetMsgSubject(subject))), describe(r.stream.GetLastMsgForSubject(ctx, subject)))
	}
	return append(lines, fmt.Sprint(must(r.js.Publish(ctx, "s.next", nil)).Sequence))
}

func streamIn(dir string) stream { return listStreams(dir)[0] }

// copyOf returns what a crash would leave of an idle server's directory.
func copyOf(t *testing.T, dir string) string {
	to := t.TempDir()
	check(filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		target := filepath.Join(to, strings.TrimPrefix(path, dir))
		switch {
		case err != nil:
			return err
		case e.IsDir():
			return os.MkdirAll(target, 0o700)
		}
		modified := must(e.Info()).ModTime()
		return errors.Join(os.WriteFile(target, must(os.ReadFile(path)), 0o600), os.Chtimes(target, modified, modified))
	}))
	return to
}

// restored calls Restore, and reports whether it has written an index.
func restored(t *testing.T, dir string) bool {
	before, _ := os.ReadFile(streamIn(dir).indexPath())
	for _, s := range listStreams(dir) {
		Restore(string(s), slog.New(slog.NewTextHandler(t.Output(), nil)))
	}
	after, _ := os.ReadFile(streamIn(dir).indexPath())
	return string(before) != string(after)
}

// flip changes a byte of a file, but not its modification time.
func flip(path string, offset func(size int) int) {
	b, modified := must(os.ReadFile(path)), must(os.Stat(path)).ModTime()
	b[offset(len(b))] ^= 0x10
	check(errors.Join(os.WriteFile(path, b, 0o600), os.Chtimes(path, modified, modified)))
}
