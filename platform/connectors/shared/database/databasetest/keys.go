package databasetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// InsertTwoAndDeleteOne writes two rows with the columns k and v to a sink keyed by k, and then retracts the first. The
// keys are JSON values. The row that must remain has v = 2.
func InsertTwoAndDeleteOne(t *testing.T, sink connector.Sink, columns *schema.Schema, deleted, kept string) {
	t.Helper()
	first := `{"k":` + deleted + `,"v":1}`
	Same(t, Put(t, sink, 1, Made(t, columns, first, `{"k":`+kept+`,"v":2}`)), nil)
	Same(t, Put(t, sink, 2, Made(t, columns, "-"+first)), nil)
}

// RoundedKeys checks that a key which its column would round neither replaces nor deletes the row of the rounded key. The sink
// function returns a sink with exact keys and the key k. datetime and float are the database's names of these types.
func RoundedKeys(t *testing.T, s Server, datetime, float string, sink func(table string, columns *schema.Schema) connector.Sink) {
	t.Helper()
	for _, c := range []struct{ column, declared, exact, rounded string }{
		{float, "float64", "1.1", "1.100000001"},
		{float, "int64", "16777216", "16777217"},
		{"double precision", "int64", "9007199254740992", "9007199254740993"},
		{"decimal(6,1)", "decimal(6,2)", "1.10", "1.05"},
		{"decimal(6,1)", "float64", "0", "1e-30"},
		{"decimal(6,1)", "utf8", `"1.5"`, `"1.51"`},
		{datetime + "(0)", "datetime", `"2024-01-01 00:00:01"`, `"2024-01-01 00:00:01.123"`},
		{datetime + "(2)", "timestamp", `"2024-01-01T00:00:01.12Z"`, `"2024-01-01T00:00:01.121Z"`},
		{"time(0)", "time", `"10:00:01"`, `"10:00:01.2"`},
	} {
		table, columns := s.Table(t, "k "+c.column+" PRIMARY KEY, v int"), schema.MustParse("k:"+c.declared+",v:int32")
		to, rounded := sink(table, columns), `{"k":`+c.rounded+`,"v":2}`
		rejected := Put(t, to, 1, Made(t, columns, `{"k":`+c.exact+`,"v":1}`, rounded))
		rejected = append(rejected, Put(t, to, 2, Made(t, columns, "-"+rounded))...)
		if got := s.Rows(t, "SELECT v FROM "+table); len(rejected) != 1 || !strings.Contains(rejected[0], "would be rounded") || !slices.Equal(got, []string{"1"}) {
			t.Errorf("%+v: got the rows %q and the dead letters %q", c, got, rejected)
		}
		_ = to.Close()
	}
}

// KeyCollisions checks that keys which are equal only in a case-insensitive column do not replace each other, and that a key can
// change its spelling. The sink function returns a grouped sink with the key s, and with pending rows.
func KeyCollisions(t *testing.T, s Server, column string, sink func(table string) connector.Sink) {
	t.Helper()
	table := s.Table(t, "n bigint, s "+column+" PRIMARY KEY")
	child := s.Table(t, "n bigint, s "+column+" PRIMARY KEY, FOREIGN KEY (s) REFERENCES "+table+" (s) ON UPDATE CASCADE")
	g := newGroup(t, s, sink, table, child)
	for _, step := range []groupStep{
		{"the second spelling is rejected", "1:aB 2:Ab 3:c", "", "1 aB,3 c;", 1},
		{"also in a later transaction", "4:AB", "9:c", "1 aB,3 c;9 c", 1},
		{"its delete has no effect", "-4:AB", "", "1 aB,3 c;9 c", 0},
		{"a key changes its spelling", "5:ab -1:aB", "", "3 c,5 ab;9 c", 0},
		{"a referenced key does so next to a collision", "6:AB 7:C -3:c", "-9:c 9:C", "5 ab,7 C;9 C", 1},
	} {
		g.run(t, step, false)
	}
}

// KeyCollisionsOfOneTask is like KeyCollisions for a sink with exact keys that is not grouped.
func KeyCollisionsOfOneTask(t *testing.T, s Server, column string, sink func(table string, g connector.Guarantee) connector.Sink) {
	t.Helper()
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		table := s.Table(t, "n bigint, s "+column+" PRIMARY KEY")
		to := sink(table, guarantee)
		rejected := Put(t, to, 1, Made(t, Schema, `{"n":1,"s":"aB"}`, `{"n":2,"s":"c"}`))
		rejected = append(rejected, Put(t, to, 2, Made(t, Schema, `{"n":3,"s":"Ab"}`, `{"n":4,"s":"C"}`, `-{"n":2,"s":"c"}`))...)
		if got := s.Rows(t, "SELECT n FROM "+table+" ORDER BY n"); len(rejected) != 1 || !strings.Contains(rejected[0], "spelled differently") || !slices.Equal(got, []string{"1", "4"}) {
			t.Errorf("%s: got the rows %q and the dead letters %q", guarantee, got, rejected)
		}
	}
}

// Spelling is a key that a column accepts, and another spelling of it.
type Spelling struct{ Column, Accepted, Other string }

// UUIDSpellings apply to a database with the type uuid.
var UUIDSpellings = []Spelling{
	{"uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11"},
	{"uuid", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "a0eebc999c0b4ef8bb6d6bb9bd380a11"},
}

// KeySpellings checks that another spelling of a key neither replaces nor deletes its row, even after a restart. The sink
// function returns a sink with exact keys, the key s and some padded columns.
func KeySpellings(t *testing.T, s Server, sink func(table string, padded ...string) connector.Sink, more ...Spelling) {
	t.Helper()
	for _, c := range append(more, []Spelling{
		{"char(3)", "a", "a "}, {"varchar(2)", "ab", "ab "}, {"int", "1", "01"}, {"int", "0", "-0"}, {"decimal(4,2)", "1.50", "1.5"},
		{"double precision", "0.5", "5e-1"}, {"date", "2024-01-02", "2024-1-2"}, {"time(0)", "01:02:03", "1:02:03"},
	}...) {
		table, other := s.Table(t, "n bigint, s "+c.Column+" PRIMARY KEY"), fmt.Sprintf(`{"n":2,"s":%q}`, c.Other)
		first, restarted := sink(table), sink(table)
		rejected := Put(t, first, 1, Made(t, Schema, fmt.Sprintf(`{"n":1,"s":%q}`, c.Accepted)))
		rejected = slices.Concat(rejected, Put(t, restarted, 2, Made(t, Schema, other)), Put(t, restarted, 3, Made(t, Schema, "-"+other)))
		if got := s.Rows(t, "SELECT n FROM "+table); len(rejected) != 1 || !strings.Contains(rejected[0], " spell") || !slices.Equal(got, []string{"1"}) {
			t.Errorf("%q: got the rows %q and the dead letters %q", c, got, rejected)
		}
		Same(t, Put(t, restarted, 4, Made(t, Schema, fmt.Sprintf(`-{"n":1,"s":%q}`, c.Accepted))), nil)
		Same(t, s.Rows(t, "SELECT n FROM "+table), nil)
		_, _ = first.Close(), restarted.Close()
	}
	table := s.Table(t, "n bigint, s char(3) PRIMARY KEY")
	to := sink(table, "s")
	Same(t, slices.Concat(Put(t, to, 1, Made(t, Schema, `{"n":1,"s":"a  "}`, `{"n":2,"s":"ab "}`)), Put(t, to, 2, Made(t, Schema, `-{"n":1,"s":"a  "}`))), nil)
	Same(t, s.Rows(t, "SELECT n FROM "+table), []string{"2"})
}
