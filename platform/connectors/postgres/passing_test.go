package postgres

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

// process holds the connections of a simulated process, which are closed when it exits.
type process struct {
	mu   sync.Mutex
	open []net.Conn
}

func (p *process) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		p.mu.Lock()
		p.open = append(p.open, c)
		p.mu.Unlock()
	}
	return c, err
}

func (p *process) die() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.open {
		_ = c.Close()
	}
}

// The process crashes during a preview: while it reads the snapshot, and while it reads the WAL. The pipeline's slot and publication, which
// the options name, are unchanged.
func TestAPreviewLeavesNothingBehind(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 'a')")
	s.Exec(t, "SELECT pg_create_logical_replication_slot('kept', 'pgoutput')")
	t.Cleanup(func() { s.Exec(t, "SELECT pg_drop_replication_slot('kept')") })
	slots := func() []string {
		return s.Rows(t, "SELECT slot_name = 'kept', temporary, confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'kept' OR temporary OR slot_name LIKE 'weir_trial%' ORDER BY 1")
	}
	publications := func() []string { return s.Rows(t, "SELECT pubname FROM pg_publication ORDER BY 1") }
	before, published := slots(), publications()
	options, err := json.Marshal(map[string]string{"url": s.URL(), "username": postgrestest.Admin, "password": postgrestest.Password, "table": name, "key": "n", "slot": "kept"})
	if err != nil {
		t.Fatal(err)
	}
	v, err := captureSpec.Read(options)
	if err != nil {
		t.Fatal(err)
	}
	ctx := connector.For(t.Context(), connector.Caller{Once: true})
	for round, follows := range []bool{false, true, true} {
		made := 1
		if round == 2 { // the pipeline has already created it
			s.Exec(t, "CREATE PUBLICATION weir_"+name+" FOR TABLE "+name)
			published, made = publications(), 0
		}
		p := &process{}
		env := connector.Env{Dial: p.dial, Log: slog.New(slog.DiscardHandler)}
		source, err := openCapture(ctx, env, v, databasetest.Schema)
		if err != nil {
			t.Fatal(err)
		}
		owner := connector.Owner("trial", "x")
		connector.SourceHooksOf(source).Own(owner)
		f := databasetest.Follow(t, source, nil)
		databasetest.Same(t, f.Take(1), []string{`+{"n":1,"s":"a"}`})
		if follows {
			s.Exec(t, "UPDATE "+name+" SET s = 'b'")
			databasetest.Same(t, f.Take(1), []string{`~{"n":1,"s":"b"}`})
			s.Exec(t, "UPDATE "+name+" SET s = 'a'")
		}
		if during := slots(); len(during) != 2 {
			t.Errorf("while it looks there are the slots %q", during)
		}
		p.die()
		for end := time.Now().Add(databasetest.Deadline); !slices.Equal(slots(), before); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("slots stay: %q, before there were %q", slots(), before)
			}
		}
		if len(publications()) != len(published)+made {
			t.Errorf("while it looks there are the publications %q, before there were %q", publications(), published)
		}
		env.Dial = new(net.Dialer).DialContext
		if err := forgetCapture(ctx, env, v, owner); err != nil || !slices.Equal(slots(), before) || !slices.Equal(publications(), published) {
			t.Errorf("%v, and there are the slots %q and the publications %q", err, slots(), publications())
		}
	}
}
