package sqlfile

import (
	"strings"
	"testing"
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
