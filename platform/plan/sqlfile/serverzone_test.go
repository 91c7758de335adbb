package sqlfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestTheServerTimeZoneReachesBothEndsOfACopy(t *testing.T) {
	const table = " (id INT, ts TIMESTAMP(3), PRIMARY KEY (id) NOT ENFORCED) WITH ('url' = 'jdbc:mysql://u@db/shop', 'table-name' = 't', "
	const script = "CREATE TABLE a" + table + "'connector' = 'mysql-cdc', 'server-time-zone' = 'Asia/Shanghai');" +
		"CREATE TABLE b" + table + "'connector' = 'jdbc'); INSERT INTO b SELECT * FROM a"
	s, problems := Parse("test", script, nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for _, options := range []string{string(s.File.Sources[0].Options), string(s.File.Sinks[0].Options)} {
		if !strings.Contains(options, `"time_zone":"Asia/Shanghai"`) || len(s.File.Warnings) > 0 {
			t.Errorf("got the options %s and the warnings %v", options, s.File.Warnings)
		}
	}
}

func TestALocalTimestampThatStoresInstantsIsRejected(t *testing.T) {
	const tables = `CREATE TABLE t (id INT, local_time TIMESTAMP(3), instant TIMESTAMP(3)) WITH ('connector' = 'mysql', 'url' = 'mysql://u@db/shop', 'table' = 't'%s);
		CREATE TABLE o (ts TIMESTAMP(3)) WITH ('connector' = 'blackhole');`
	const read, write = "INSERT INTO o SELECT instant FROM t", "INSERT INTO t VALUES (1, LOCALTIMESTAMP, TIMESTAMP '2026-01-01 00:00:00')"
	for _, c := range []struct {
		zone, options, query string
		err                  error
		want                 string
	}{
		{"Asia/Tokyo", "", read, nil, "column instant of table t has the type TIMESTAMP"},
		{"Asia/Tokyo", "", write, nil, "column instant of table t has the type TIMESTAMP"},
		{"Asia/Tokyo", "", read, errors.New("unreachable"), "could not be read"},
		{"Asia/Tokyo", ", 'create_table' = 'true'", write, errors.New("not found"), ""},
		{"Asia/Tokyo", "", "INSERT INTO o SELECT local_time FROM t", nil, ""},
		{"Asia/Tokyo", ", 'time_zone' = 'Asia/Tokyo'", read, nil, ""},
		{"UTC", "", read, nil, ""},
	} {
		script := collate("SET 'table.local-time-zone' = '"+c.zone+"';"+fmt.Sprintf(tables, c.options)+c.query, "", func(string, json.RawMessage) (connector.Description, error) {
			return connector.Description{Columns: schema.MustParse("id:int32,local_time:datetime,instant:timestamp")}, c.err
		})
		s, problems := Parse("test", script, nil)
		if c.want == "" && (s == nil || len(s.File.Warnings) > 0) || !strings.Contains(fmt.Sprint(problems), c.want) {
			t.Errorf("%+v: got the problems %v", c, problems)
		}
	}
}
