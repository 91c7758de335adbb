package postgres

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

func TestSourceConformance(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint, s text")
	s.Exec(t, "INSERT INTO "+name+" SELECT n, repeat('x', 100) FROM generate_series(1, 20000) AS n; DELETE FROM "+name+" WHERE n % 3 = 0; CREATE VIEW v_"+name+" AS SELECT * FROM "+name)
	s.Exec(t, "CREATE VIEW w_"+name+" AS SELECT n % 7 AS unread, n, s FROM "+name)
	s.Exec(t, "CREATE EXTENSION IF NOT EXISTS hstore; CREATE VIEW h_"+name+" AS SELECT hstore('k', (n % 12)::text) AS tags, n, s FROM "+name)
	for _, cfg := range []ScanConfig{{Table: Name(name), Splits: 1}, {Table: Name("v_" + name), Splits: 2, Key: []string{"n"}},
		{Table: Name("w_" + name), Splits: 1, Key: []string{"unread", "n"}}, {Table: Name("h_" + name), Splits: 1, Key: []string{"tags", "n"}}} {
		cfg.Server, cfg.Schema = server(t), databasetest.Schema
		connectortest.LimitedSource(t, func(*testing.T) connector.Source { return NewScan(cfg) })
	}
}

// Splits share a table's pages, whatever its size.
func TestSplitsReadEachRowOnce(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint, s text")
	s.Exec(t, "ALTER TABLE "+name+" ALTER s SET STORAGE PLAIN")
	s.Exec(t, "INSERT INTO "+name+" SELECT n, repeat('x', 7000) FROM generate_series(1, 3500) AS n") // a page each
	scan := NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: databasetest.Schema, Splits: 3})
	splits, err := scan.Splits(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	seen, shares := map[int64]int{}, []int{}
	for _, split := range splits {
		r, err := scan.Open(t.Context(), split, nil)
		if err != nil {
			t.Fatal(err)
		}
		share := 0
		for {
			f, err := r.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			for i := range f.Batch.Len() {
				seen[f.Batch.Columns[0].IntAt(f.Batch.Row(i))]++
				share++
			}
			f.Batch.Release()
		}
		shares = append(shares, share)
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}
	if got := fmt.Sprint(len(seen), shares); got != "3500 [1452 1024 1024]" {
		t.Errorf("rows, and those of each split: %s", got)
	}
}

func TestAViewWithoutAKeyIsRejected(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "CREATE OR REPLACE VIEW keyless AS SELECT 1::bigint AS n, 'a' AS s")
	scan := NewScan(ScanConfig{Server: server(t), Table: "keyless", Schema: databasetest.Schema, Splits: 1})
	if _, err := scan.Open(t.Context(), connector.Split{ID: "0/1"}, nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "declare a key (PRIMARY KEY") {
		t.Errorf("%v", err)
	}
}

func TestTheScansOfAQueryShareASnapshot(t *testing.T) {
	s := postgrestest.Shared(t)
	name, scope := s.Table(t, "n bigint, s text"), new(connector.Scope)
	s.Exec(t, "INSERT INTO "+name+" VALUES (0, 'a')")
	scan := func(adHoc bool) *Scan {
		scan := NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: databasetest.Schema, Splits: 1})
		scan.ShareSnapshot(connector.Caller{Scope: scope, AdHoc: adHoc})
		return scan
	}
	start := connector.Position("{}")
	read := func(want int, after connector.Position) *databasetest.Follower {
		f := databasetest.Follow(t, scan(false), after)
		databasetest.Same(t, f.Take(1), []string{fmt.Sprintf(`+{"n":%d,"s":"a"}`, want)})
		s.Exec(t, "UPDATE "+name+" SET n = n + 1")
		return f
	}
	first := read(0, nil)
	read(0, nil)
	pid := first.Reader.(*scanReader).conn.PID()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	scope.Close()
	s.Await(t, fmt.Sprint("SELECT count(*) FROM pg_stat_activity WHERE pid = ", pid), "0")
	for adHoc, after := range map[bool]connector.Position{false: nil, true: start} {
		if _, err := scan(adHoc).Open(t.Context(), connector.Split{ID: "0/1"}, after); !errors.Is(err, connector.ErrPermanent) {
			t.Errorf("a scan started without the snapshot: %v", err)
		}
	}
	if _, err := scan(false).Open(t.Context(), connector.Split{ID: "0/1"}, start); !errors.Is(err, database.ErrSnapshotLost) || errors.Is(err, connector.ErrPermanent) {
		t.Errorf("a resumed scan without the snapshot returned %v, want an error that restarts the job", err)
	}
}

func TestAResumedScanReturnsOneSnapshot(t *testing.T) {
	databasetest.ResumedScans(t, postgrestest.Shared(t), func(table string, onChange connector.LostPolicy) databasetest.SharingScan {
		return NewScan(ScanConfig{Server: server(t), Table: Name(table), Schema: databasetest.Schema, Splits: 1, Key: []string{"n"}, OnChange: onChange})
	})
}

func TestSplitsStayInTheProcessOfTheirSnapshot(t *testing.T) {
	for partial, want := range map[bool]int{false: 2, true: 0} {
		scan := NewScan(ScanConfig{Splits: 8})
		scan.ShareSnapshot(connector.Caller{Scope: &connector.Scope{Partial: partial}})
		if got := scan.Assign(connector.Split{ID: "5/8"}, 3); got != want {
			t.Errorf("tasks in other processes: %t; got task %d, want %d", partial, got, want)
		}
	}
}
