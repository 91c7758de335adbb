package postgres

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
)

func TestUpsertsWithAnIdentityColumnOutsideTheKey(t *testing.T) {
	s, columns := postgrestest.Shared(t), schema.MustParse("code:utf8,number:int32,paid:bool")
	table := s.Table(t, "code text PRIMARY KEY, number int GENERATED ALWAYS AS IDENTITY, paid bool")
	sink := sinkOf(t, SinkConfig{Table: Name(table), Schema: columns, Key: []string{"code"}})
	for i, step := range []struct {
		number   int
		paid     bool
		want     string
		rejected int
	}{{70, false, "a 70 f", 0}, {70, true, "a 70 t", 0}, {71, true, "a 71 t", 0}, {72, false, "a 71 t", 1}} {
		if step.rejected > 0 { // replacing the row would delete its children
			s.Table(t, "code text REFERENCES "+table+" ON DELETE CASCADE")
		}
		row := databasetest.Made(t, columns, fmt.Sprintf(`{"code":"a","number":%d,"paid":%t}`, step.number, step.paid))
		if rejected := databasetest.Put(t, sink, uint64(i+1), row); len(rejected) != step.rejected {
			t.Errorf("step %d: rejected %q", i, rejected)
		}
		databasetest.Same(t, s.Rows(t, "TABLE "+table), []string{step.want})
	}
}
