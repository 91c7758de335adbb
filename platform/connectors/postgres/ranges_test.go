package postgres

import (
	"math"
	"testing"

	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/valuerange"
)

func TestAScanReadsOnlyTheWantedRange(t *testing.T) {
	s := postgrestest.Shared(t)
	name := s.Table(t, "n bigint, s text")
	s.Exec(t, "INSERT INTO "+name+" SELECT n, 'x' FROM generate_series(1, 100) AS n")
	s.Exec(t, "CREATE VIEW v_"+name+" AS SELECT * FROM "+name)
	for _, table := range []string{name, "v_" + name} {
		scan := NewScan(ScanConfig{Server: server(t), Table: Name(table), Schema: databasetest.Schema, Key: []string{"n"}, Splits: 1})
		scan.Restrict([]valuerange.Range{{Column: "n", Min: 99, Max: math.MaxInt64}, {Column: "s", Min: 1, Max: 2}})
		databasetest.Same(t, databasetest.Follow(t, scan, nil).Take(2), []string{`+{"n":99,"s":"x"}`, `+{"n":100,"s":"x"}`})
	}
}
