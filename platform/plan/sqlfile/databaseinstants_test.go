package sqlfile

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestALocalTimeOfADatabaseIsNotReadAsAnInstant(t *testing.T) {
	describe := func(_ string, options json.RawMessage) (connector.Description, error) {
		if strings.Contains(string(options), "require_instants") {
			t.Errorf("the connector receives the options %s", options)
		}
		return connector.Description{Columns: schema.MustParse("id:int32,wall:datetime,instant:timestamp")}, nil
	}
	const script = `SET 'table.local-time-zone' = '%s';
CREATE TABLE t (id INT, wall TIMESTAMP_LTZ(6), instant TIMESTAMP_LTZ(6), PRIMARY KEY (id) NOT ENFORCED)
WITH ('connector' = '%s', 'url' = '%s://u@db/shop', 'table' = 't'%s); SELECT %s FROM t`
	for _, kind := range []string{"postgres", "postgres-cdc", "mysql", "mysql-cdc"} {
		for _, c := range []struct {
			zone, with, column string
			rejected           bool
		}{
			{"Asia/Tokyo", "", "wall", true}, {"Asia/Tokyo", "", "instant", false}, {"UTC", "", "wall", false},
			{"Asia/Tokyo", ", 'require_instants' = 'false'", "wall", false},
		} {
			sql := fmt.Sprintf(script, c.zone, kind, strings.TrimSuffix(kind, "-cdc"), c.with, c.column)
			_, problems := Parse("test", collate(sql, "", describe), nil)
			if c.rejected != (len(problems) > 0) || c.rejected && !strings.Contains(problems[0].Message, "has no time zone") {
				t.Errorf("%s, %+v: got the problems %v", kind, c, problems)
			}
			if _, problems := Parse("test", collate(sql, sql, describe), nil); len(problems) > 0 {
				t.Errorf("%s, %+v: a stored pipeline has the problems %v", kind, c, problems)
			}
		}
	}
}
