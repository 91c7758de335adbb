package databasetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// SharingScan is a scan of a database with snapshots.
type SharingScan interface {
	connector.Source
	database.SnapshotSharer
}

// ResumedScans restarts a query that has read all of table $a and two rows of table $b, after a change to the database. The
// query must return the tables of the new snapshot, or report a loss.
func ResumedScans(t *testing.T, s Server, newScan func(table string, onChange connector.LostPolicy) SharingScan) {
	for _, c := range []struct {
		change string
		rest   string // the values of s in the remaining rows of $b; empty if the query must fail
		view   bool
		skip   bool
	}{
		{change: "SELECT 1", rest: "cd"},
		{change: "SELECT 1", rest: "cd", view: true},
		{change: "UPDATE $b SET s = 'x' WHERE n = 4; INSERT INTO $b VALUES (5, 'y')", rest: "cxy"},
		{change: "DELETE FROM $b WHERE n = 3", rest: "d", view: true},
		{change: "UPDATE $b SET s = 'x' WHERE n = 1"},
		{change: "UPDATE $b SET s = NULL WHERE n = 2", view: true},
		{change: "UPDATE $b SET s = CASE n WHEN 1 THEN 'b' ELSE 'a' END WHERE n < 3"},
		{change: "UPDATE $b SET n = 0 WHERE n = 4", view: true},
		{change: "DELETE FROM $b"},
		{change: "UPDATE $a SET s = 'x'"},
		{change: "INSERT INTO $a VALUES (2, 'b')"},
		{change: "DELETE FROM $a"},
		{change: "DELETE FROM $b WHERE n = 1", rest: "cd", skip: true},
	} {
		t.Run(c.change, func(t *testing.T) {
			a, b := s.Table(t, "n bigint PRIMARY KEY, s text"), s.Table(t, "n bigint PRIMARY KEY, s text")
			names := strings.NewReplacer("$a", a, "$b", b)
			s.Exec(t, names.Replace("INSERT INTO $a VALUES (1, 'a'); INSERT INTO $b VALUES (1, 'a'), (2, 'b'), (3, 'c'), (4, 'd'); CREATE VIEW v_$b AS SELECT * FROM $b"))
			if c.view {
				b = "v_" + b
			}
			policy := map[bool]connector.LostPolicy{true: connector.SkipLoss}[c.skip]
			scope := new(connector.Scope)
			scan := func(table string) SharingScan {
				scan := newScan(table, policy)
				scan.ShareSnapshot(connector.Caller{Scope: scope})
				return scan
			}
			first, second := Follow(t, scan(a), nil), Follow(t, scan(b), nil)
			first.Take(1)
			limit := new(fetchsize.Limit)
			limit.Begin(2)
			second.Ctx = fetchsize.With(second.Ctx, limit)
			second.Take(2)
			_, _ = first.Close(), second.Close()
			scope.Close()
			s.Exec(t, names.Replace(c.change))

			for _, endedFirst := range []bool{true, false} {
				scope = new(connector.Scope)
				var rest []string
				var skipped bool
				steps := []func() error{
					func() error {
						return connector.SourceHooksOf(scan(a)).CheckEnded(t.Context(), connector.Split{ID: "0/1"}, first.Last.After)
					},
					func() error {
						resumed := Follow(t, scan(b), second.Last.After)
						defer resumed.Close()
						for {
							f, err := resumed.Next(resumed.Ctx)
							if connector.AtEnd(err) {
								return nil
							} else if err != nil {
								return err
							}
							rest, skipped = append(rest, Changes(f.Batch)...), skipped || f.Skipped != nil
						}
					},
				}
				if !endedFirst {
					slices.Reverse(steps)
				}
				err := errors.Join(steps[0](), steps[1]())
				scope.Close()
				got := ""
				for _, row := range rest {
					got += strings.Split(row, `"`)[5]
				}
				cause, _ := errors.AsType[*connector.DataLost](err)
				if lost := cause != nil && cause.Scan; lost != (c.rest == "") || !lost && (err != nil || got != c.rest || skipped != c.skip) {
					t.Errorf("got the rows %q, the error %v and skipped = %t, want %q", got, err, skipped, c.rest)
				}
			}
		})
	}
}

// SplitsShareASnapshot reads the three splits of a table while its keys change.
func SplitsShareASnapshot(t *testing.T, s Server, newScan func(table string, splits int) SharingScan) {
	const rows, splits = 600, 3
	table, scope := s.Table(t, "n integer PRIMARY KEY, s text"), new(connector.Scope)
	defer scope.Close()
	var values, want, got []string
	for i := range rows {
		values, want = append(values, fmt.Sprintf("(%d, 'a')", 40*i)), append(want, fmt.Sprintf(`{"n":%d,"s":"a"}`, 40*i))
	}
	s.Exec(t, "INSERT INTO "+table+" VALUES "+strings.Join(values, ", "))
	for split := range splits {
		scan := newScan(table, splits)
		scan.ShareSnapshot(connector.Caller{Scope: scope})
		r, err := scan.Open(t.Context(), connector.Split{ID: fmt.Sprintf("%d/%d", split, splits)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for err == nil {
			limit := new(fetchsize.Limit)
			limit.Begin(100)
			var f connector.Fetch
			f, err = r.Next(fetchsize.With(t.Context(), limit))
			got = append(got, Lines(f.Batch)...)
			s.Exec(t, "UPDATE "+table+" SET n = -1 - n, s = 'b'")
		}
		if closed := r.Close(); closed != nil || !connector.AtEnd(err) {
			t.Fatal(err, closed)
		}
	}
	Same(t, Sorted(got), Sorted(want))
}
