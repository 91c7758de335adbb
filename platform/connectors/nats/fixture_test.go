package nats

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

const filterA = `,"subject":"rows.a"`

func envOf(dial connectortest.Dial) connector.Env {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return connector.Env{Dial: dial, Log: slog.New(slog.DiscardHandler)}
}

func valuesOf(t *testing.T, spec connector.Spec, options string) connector.Values {
	t.Helper()
	v, err := spec.Read(json.RawMessage("{" + options + "}"))
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// fixture is a server with the stream ROWS.
type fixture struct {
	t      *testing.T
	url    string
	js     jetstream.JetStream
	stream jetstream.Stream
	count  uint64 // of the rows that were created
}

func newFixture(t *testing.T, cfg jetstream.StreamConfig) *fixture {
	t.Helper()
	program := os.Getenv("WEIR_TEST_NATS_SERVER") // another version than the embedded one
	if program == "" {
		return fixtureAt(t, natstest.Listening(t, &natsserver.Options{}), cfg)
	}
	var nc *nats.Conn
	p, why := connectortest.Begin([]string{program}, nil, func(p *connectortest.Process) *exec.Cmd {
		return exec.Command(program, "--jetstream", "--store_dir", p.Dir, "--addr", "127.0.0.1", "--port", fmt.Sprint(p.Port))
	}, func(p *connectortest.Process) (err error) {
		nc, err = nats.Connect(p.Address())
		return err
	})
	if why != "" {
		t.Fatal(why)
	}
	t.Cleanup(func() { nc.Close(); p.End() })
	return fixtureWith(t, "nats://"+p.Address(), nc, cfg)
}

func fixtureAt(t *testing.T, s *natsserver.Server, cfg jetstream.StreamConfig) *fixture {
	t.Helper()
	return fixtureWith(t, s.ClientURL(), natstest.Connect(t, s), cfg)
}

func fixtureWith(t *testing.T, url string, nc *nats.Conn, cfg jetstream.StreamConfig) *fixture {
	t.Helper()
	f := &fixture{t: t, url: url}
	cfg.Name, cfg.Subjects = "ROWS", []string{"rows.>"}
	f.js, f.stream = createStream(t, nc, cfg)
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) put(subject string, n int) {
	f.t.Helper()
	for range n {
		f.count++
		_, err := f.js.Publish(f.t.Context(), subject, fmt.Appendf(nil, `{"n":%d}`, f.count))
		f.must(err)
	}
}

func (f *fixture) values(options string) connector.Values {
	return valuesOf(f.t, sourceSpec, `"url":"`+f.url+`","stream":"ROWS"`+options)
}

func (f *fixture) source(options string) *source {
	f.t.Helper()
	s, err := openSource(f.t.Context(), envOf(nil), f.values(options), databasetest.Schema)
	f.must(err)
	return s.(*source)
}

func (f *fixture) last(r connector.Reader) uint64 {
	at, err := parsePosition(r.Position())
	f.must(err)
	return at.Last
}

// readAll reads up to the last message that was put.
func (f *fixture) readAll(r connector.Reader) (lines []string, _ error) {
	for f.last(r) < f.count {
		fetch, err := r.Next(f.t.Context())
		if err != nil {
			return lines, err
		}
		lines = append(lines, databasetest.Lines(fetch.Batch)...)
	}
	return lines, nil
}

func (f *fixture) caughtUp(options string) connector.Position {
	r := databasetest.Follow(f.t, f.source(options), nil)
	defer r.Close()
	_, err := f.readAll(r)
	f.must(err)
	return r.Position()
}

func (f *fixture) sink(dial connectortest.Dial, options string) connector.Sink {
	f.t.Helper()
	s, err := openStreamSink(f.t.Context(), envOf(dial), valuesOf(f.t, directSink.Spec, `"url":"`+f.url+`","subject":"rows.out"`+options), databasetest.Schema, connector.SinkPlan{})
	f.must(err)
	f.t.Cleanup(func() { s.Close() })
	return s
}

// output returns the sink's messages in the order of the stream.
func (f *fixture) output(t *testing.T) (all []string) {
	t.Helper()
	for next := uint64(1); ; {
		m, err := f.stream.GetMsg(t.Context(), next, jetstream.WithGetMsgSubject("rows.>"))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return all
		}
		f.must(err)
		if next = m.Sequence + 1; strings.HasPrefix(m.Subject, "rows.out") && len(m.Data) > 0 {
			all = append(all, string(m.Data))
		}
	}
}
