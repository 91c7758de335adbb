package mysql

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestTheScansOfAQueryShareASnapshot(t *testing.T) {
	const rows, wideRows, width = 3000, 300, 20_000 // the wide rows exceed maxPageBytes
	s, scope := mysqltest.Shared(t), new(connector.Scope)
	a, b := s.Table(t, "n bigint PRIMARY KEY, s text"), s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, fmt.Sprintf("INSERT INTO %s SELECT n, 'old' FROM %s; INSERT INTO %s SELECT n, CONCAT('old', REPEAT('.', %d)) FROM %[1]s ORDER BY n LIMIT %[5]d; "+
		"CREATE VIEW v_%[1]s AS SELECT * FROM %[1]s", a, s.Numbers(t, rows), b, width, wideRows))
	open := func(table string, adHoc bool) *databasetest.Follower {
		scan := &restrictedScan{cfg: ScanConfig{Server: server(t), Table: Name(table), Schema: databasetest.Schema, Splits: 1, Key: []string{"n"}}}
		scan.ShareSnapshot(connector.Caller{Scope: scope, AdHoc: adHoc})
		return databasetest.Follow(t, scan, nil)
	}
	finish := func(f *databasetest.Follower, seen []string, want int, value string) {
		t.Helper()
		distinct := map[string]bool{}
		for _, row := range append(seen, f.Take(want-len(seen))...) {
			if distinct[row] = true; !strings.Contains(row, value) {
				t.Fatalf("got the row %.50s, want the value %s", row, value)
			}
		}
		if _, err := f.Reader.Next(f.Ctx); !connector.AtEnd(err) || len(distinct) != want {
			t.Errorf("got %d rows and then %v, want %d rows", len(distinct), err, want)
		}
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
	first := open(a, true)
	seen := first.Changes()
	s.Exec(t, "BEGIN; UPDATE "+a+" SET s = 'new'; UPDATE "+b+" SET s = 'new'; COMMIT")
	finish(open(b, true), nil, wideRows, "old")
	finish(open("v_"+a, true), nil, rows, "old")
	finish(first, seen, rows, "old")

	scope.Close()
	for adHoc, want := range map[bool]error{true: connector.ErrPermanent, false: database.ErrSnapshotLost} {
		late := open(b, adHoc)
		if _, err := late.Reader.Next(late.Ctx); !errors.Is(err, want) {
			t.Errorf("a query without its snapshot returned %v, want %v", err, want)
		}
	}
	scope.Close()
}

func TestAResumedScanReturnsOneSnapshot(t *testing.T) {
	databasetest.ResumedScans(t, mysqltest.Shared(t), func(table string, onChange connector.LostPolicy) databasetest.SharingScan {
		return &restrictedScan{cfg: ScanConfig{Server: server(t), Table: Name(table), Schema: databasetest.Schema, Splits: 1, Key: []string{"n"}, OnChange: onChange}}
	})
}

func TestSplitsShareASnapshot(t *testing.T) {
	databasetest.SplitsShareASnapshot(t, mysqltest.Shared(t), func(table string, splits int) databasetest.SharingScan {
		return &restrictedScan{cfg: ScanConfig{Server: server(t), Table: Name(table), Schema: databasetest.Schema, Splits: splits}}
	})
}
