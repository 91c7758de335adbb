package postgres

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestASinkCreatesItsTable(t *testing.T) {
	s := postgrestest.Shared(t)
	s.Exec(t, "DROP TABLE IF EXISTS created")
	columns := schema.MustParse("k:utf8,n:int8?,d:decimal(22,2)?,at:datetime?,l:list<int32>?,r:struct<x:bool>?")
	config := SinkConfig{Table: "created", Schema: columns, Key: []string{"k"}, CreateTable: true}
	rejected := databasetest.Put(t, sinkOf(t, config), 1, databasetest.Made(t, columns,
		`{"k":"A","n":1,"d":12345678901234567890.12,"at":"2026-12-26 10:00:00.123456","l":[1,2],"r":{"x":true}}`, `{"k":"a","n":2}`, `{"k":"a ","n":3}`))
	// The second sink finds the table.
	rejected = append(rejected, databasetest.Put(t, sinkOf(t, config), 2, databasetest.Made(t, columns, `{"k":"a","n":4}`))...)
	databasetest.Same(t, append(rejected, s.Rows(t, "SELECT n FROM created ORDER BY n")...), []string{"1", "3", "4"})
	databasetest.Same(t, s.Rows(t, "SELECT k, n, d, at, l, r FROM created WHERE n = 1"), []string{"A 1 12345678901234567890.12 2026-12-26 10:00:00.123456 {1,2} {\"x\": true}"})
}
