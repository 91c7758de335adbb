package mysql

import (
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestASinkRejectsTheValuesThatItsTableWouldChange(t *testing.T) {
	const float = "IF(v > 1e6, v * 1e0, CONCAT(v))" // the text of a FLOAT has six digits
	numbers := databasetest.Coercions{Values: databasetest.Numbers,
		Columns: map[string]string{"int": "v", "decimal(20,1)": "v", "float": float, "float(12,1)": float, "double": "v", "year": "v + 0", "bit(8)": "v + 0"}}
	labels := databasetest.Coercions{Values: map[string]string{"utf8": `"x"|"1"|"2"|"3"|"+3"|" 3"|"0"|"y"`},
		Columns: map[string]string{"enum('2','1','x')": "v", "set('2','1','x')": "v"}}
	for _, c := range []databasetest.Coercions{databasetest.Dates, numbers, labels} {
		databasetest.StoredValues(t, mysqltest.Shared(t), c, func(table string, columns *schema.Schema, exact bool) connector.Sink {
			return sinkOf(t, SinkConfig{Table: Name(table), Schema: columns, ExactNumbers: exact})
		})
	}

	s := mysqltest.Shared(t)
	name, columns := s.Table(t, "v numeric(4,1)"), schema.MustParse("v:decimal(4,2)")
	sink := sinkOf(t, SinkConfig{Table: Name(name), Schema: columns, ExactNumbers: true})
	databasetest.Put(t, sink, 1, databasetest.Made(t, columns, `{"v":1.5}`))
	s.Exec(t, "ALTER TABLE "+name+" MODIFY v numeric(4,2)")
	databasetest.Same(t, databasetest.Put(t, sink, 2, databasetest.Made(t, columns, `{"v":1.55}`)), nil)
}
