package redis

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	redistest.Stop()
	os.Exit(code)
}

func server(t testing.TB) Server {
	t.Helper()
	return Server{Address: redistest.Shared(t).Address(), Password: redistest.Password, Dial: new(net.Dialer).DialContext, Log: slog.New(slog.DiscardHandler)}
}

func sinkOf(t testing.TB, cfg SinkConfig, dial connectortest.Dial) *database.Sink {
	t.Helper()
	if cfg.Server.Dial == nil {
		cfg.Server = server(t)
	}
	if dial != nil {
		cfg.Server.Dial = dial
	}
	if cfg.Schema == nil {
		cfg.Schema = databasetest.Schema
	}
	if cfg.Guarantee == "" {
		cfg.Guarantee = connector.ExactlyOnce
	}
	cfg.Marks = "weir:checkpoint:" + cfg.Stream + cfg.Prefix
	s, err := NewSink(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func sourceOf(t testing.TB, cfg SourceConfig) *Source {
	t.Helper()
	if cfg.Server.Dial == nil {
		cfg.Server = server(t)
	}
	if cfg.Schema == nil {
		cfg.Schema = databasetest.Schema
	}
	if cfg.Start == "" {
		cfg.Start = earliest
	}
	return NewSource(cfg)
}

func TestConformance(t *testing.T) {
	s := redistest.Shared(t)
	for _, cfg := range []SinkConfig{{Stream: "numbers"}, {Prefix: "number:", Key: []string{"n"}}} {
		next := 0
		visible := func(t *testing.T) (rows []string) {
			if cfg.Stream == "" {
				return s.Ask(t, "KEYS", "number:*")
			}
			source := sourceOf(t, SourceConfig{Stream: cfg.Stream, Bounded: true})
			r, err := source.Open(t.Context(), connector.Split{}, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			for f, err := r.Next(t.Context()); err == nil; f, err = r.Next(t.Context()) {
				rows = append(rows, databasetest.Lines(f.Batch)...)
			}
			return rows
		}
		c := connectortest.SinkCase{
			Open: func(t *testing.T) connector.Sink { return sinkOf(t, cfg, nil) },
			Rows: func(n int) *batch.Batch {
				next += n
				return databasetest.Rows(next-n, n)
			},
			Visible: visible,
		}
		connectortest.Sink(t, c)
		s.Ask(t, "FLUSHALL")
		connectortest.SinkCut(t, func(t *testing.T, dial connectortest.Dial) connector.Sink { return sinkOf(t, cfg, dial) }, c)
		s.Ask(t, "FLUSHALL")
		connectortest.SinkRescaled(t, c)
		if cfg.Stream != "" {
			connectortest.LimitedSource(t, func(t *testing.T) connector.Source {
				return sourceOf(t, SourceConfig{Stream: cfg.Stream, Bounded: true})
			})
		}
	}
}

func TestHashesAreReplacedAndLookedUp(t *testing.T) {
	s := redistest.Shared(t)
	columns := schema.MustParse("id:int32,c:utf8,name:utf8?,tags:list<utf8>?,ok:bool?")
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		s.Ask(t, "FLUSHALL")
		sink := sinkOf(t, SinkConfig{Prefix: "c:", Key: []string{"c", "id"}, Schema: columns, Guarantee: guarantee}, nil)
		databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"id":1,"c":"x","name":"Ada","tags":["a","b"],"ok":true}`, `{"id":2,"c":"x","name":"Emmy"}`, `{"id":3,"c":"y","name":"Sofja"}`))
		databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `{"id":1,"c":"x","name":"Ada L."}`, `-{"id":2,"c":"x"}`))
		databasetest.Same(t, databasetest.Sorted(s.Ask(t, "KEYS", "c:*")), []string{"c:x:1", "c:y:3"})
		databasetest.Same(t, s.Ask(t, "HGETALL", "c:x:1"), []string{"id", "1", "c", "x", "name", "Ada L."})
		s.Ask(t, "HSET", "c:y:3", "id", "9")
		l := NewLookup(LookupConfig{Server: server(t), Prefix: "c:", Schema: schema.MustParse("name:utf8,id:int64"), Key: []string{"c", "id"}, Asked: []string{"id", "c"}})
		keys := databasetest.Made(t, schema.MustParse("a:int64,b:utf8"), `{"a":1,"b":"x"}`, `{"a":2,"b":"x"}`, `{"a":3,"b":"y"}`)
		b, of, err := l.Find(t.Context(), keys)
		if err != nil || !slices.Equal(of, []int32{0, 2}) {
			t.Fatalf("%v, %v", of, err)
		}
		databasetest.Same(t, databasetest.Lines(b), []string{`{"name":"Ada L.","id":1}`, `{"name":"Sofja","id":3}`})
		keys.Release()
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestAStreamIsReadAcrossRestarts(t *testing.T) {
	s := redistest.Shared(t)
	s.Ask(t, "DEL", "events")
	source := sourceOf(t, SourceConfig{Stream: "events"})
	f := databasetest.Follow(t, source, nil)
	if f.Changes(); !f.Last.Drained {
		t.Error("a stream that is not there is not known to be empty")
	}
	s.Ask(t, "XADD", "events", "1000-1", "n", "1", "s", "a", "more", "x")
	s.Ask(t, "XADD", "events", "1000-2", "s", "b")
	s.Ask(t, "XADD", "events", "2000-0", "n", "2")
	databasetest.Same(t, f.Take(2), []string{`+{"n":1,"s":"a"}`, `+{"n":2,"s":null}`})
	at := f.Position()
	s.Kill()
	if err := s.Start(); err != nil {
		t.Fatal(err)
	}
	s.Ask(t, "XADD", "events", "2000-1", "n", "3")
	databasetest.Same(t, f.Take(1), []string{`+{"n":3,"s":null}`})
	databasetest.Same(t, databasetest.Follow(t, source, at).Take(1), []string{`+{"n":3,"s":null}`})
	databasetest.Same(t, databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "events", Start: "1000-2"}), nil).Take(2), []string{`+{"n":2,"s":null}`, `+{"n":3,"s":null}`})
}

func TestLargeEntriesAreReadInSmallFetches(t *testing.T) {
	const entries = 120
	s := redistest.Shared(t)
	s.Ask(t, "DEL", "large")
	for range entries {
		s.Ask(t, "XADD", "large", "*", "n", "1", "s", strings.Repeat("x", 100_000))
	}
	f := databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "large"}), nil)
	for read := 0; read < entries; {
		if read += len(f.Changes()); f.Last.Bytes > 2*readBytes {
			t.Fatalf("a fetch has %d bytes", f.Last.Bytes)
		}
	}
}

func TestRemovedEntriesAreDataLoss(t *testing.T) {
	s := redistest.Shared(t)
	s.Ask(t, "DEL", "events")
	for n := range 5 {
		s.Ask(t, "XADD", "events", fmt.Sprint(n+1, "-0"), "n", fmt.Sprint(n))
	}
	f := databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "events", Start: "earliest"}), nil)
	first := f.Position()
	f.Take(5)
	later := f.Position()
	refuses := func(want string) {
		t.Helper()
		var lost *connector.DataLost
		if _, err := sourceOf(t, SourceConfig{Stream: "events"}).Open(t.Context(), connector.Split{}, first); !errors.As(err, &lost) || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if info := strings.Join(s.Ask(t, "XINFO", "STREAM", "events"), " "); strings.Contains(info, "max-deleted-entry-id") {
		s.Ask(t, "XTRIM", "events", "MAXLEN", "2")
		refuses("3 entries after 0-0 were trimmed")
		first = later
		s.Ask(t, "XADD", "events", "6-0", "n", "5")
		databasetest.Same(t, databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "events"}), first).Take(1), []string{`+{"n":5,"s":null}`})
	}
	s.Ask(t, "DEL", "events")
	refuses("the stream was deleted")
	s.Ask(t, "XADD", "events", "0-1", "n", "7")
	refuses("the stream was recreated")
	f = databasetest.Follow(t, sourceOf(t, SourceConfig{Stream: "events", OnDataLost: connector.SkipLoss}), first)
	databasetest.Same(t, f.Take(1), []string{`+{"n":7,"s":null}`})
	if f.Skipped == nil {
		t.Error("nobody is told of what was lost")
	}
}

func TestErrorsAreReportedBeforeTheFirstRow(t *testing.T) {
	s := redistest.Shared(t)
	s.Ask(t, "SET", "text", "x")
	s.Ask(t, "ACL", "SETUSER", "guest", "on", ">guest", "~*", "+ping", "+type")
	for _, c := range []struct {
		want string
		say  func(*SinkConfig)
	}{
		{"authentication failed", func(c *SinkConfig) { c.Server.Password = "x" }},
		{"requires a password", func(c *SinkConfig) { c.Server.Password = "" }},
		{"out of range", func(c *SinkConfig) { c.Server.Database = "99" }},
		{"has type string", func(c *SinkConfig) { c.Stream = "text" }},
	} {
		cfg := SinkConfig{Server: server(t), Stream: "right"}
		c.say(&cfg)
		if _, err := sinkOf(t, cfg, nil).Open(t.Context(), connector.WriterID{}); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v, want %q", err, c.want)
		}
	}
	for _, c := range []struct{ options, want string }{
		{`"url":"redis:6379","stream":"s"`, "invalid server URL"},
		{`"url":"redis://:secret@r","stream":"s"`, "must not contain a password"},
		{`"url":"redis://r/x","stream":"s"`, "expected a database number"},
		{`"url":"redis://r"`, "either 'stream' or 'hash_prefix'"},
		{`"url":"redis://r","hash_prefix":"h:"`, "requires key columns"},
		{`"url":"redis://r","hash_prefix":"h:","key":"n"`, ""},
	} {
		v, err := sinkSpec.Read(json.RawMessage("{" + c.options + "}"))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := aboutSink(v, databasetest.Schema); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.options, err, c.want)
		}
	}
}

func TestAServerWithTLSRequiresACertificate(t *testing.T) {
	address, options := connectortest.TLSProxy(t, redistest.Shared(t).Address())
	v, err := sinkSpec.Read(json.RawMessage(`{"stream":"secure","password":"` + redistest.Password + `","url":"rediss://` + address + `",` + options + `}`))
	if err != nil {
		t.Fatal(err)
	}
	s, err := serverOf(sinkSpec, v)
	if err != nil {
		t.Fatal(err)
	}
	s.Dial = new(net.Dialer).DialContext
	c, err := s.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c.close()
	s.TLS.RootCAs = nil
	if _, err := s.connect(t.Context()); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("a server whom nobody knows: %v", err)
	}
}
