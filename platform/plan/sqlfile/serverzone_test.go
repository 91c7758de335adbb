package sqlfile

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planversion"
)

func TestTheServerTimeZoneReachesBothEndsOfACopy(t *testing.T) {
	const table = " (id INT, ts TIMESTAMP(3), PRIMARY KEY (id) NOT ENFORCED) WITH ('url' = 'jdbc:mysql://u@db/shop', 'table-name' = 't', "
	const script = "CREATE TABLE a" + table + "'connector' = 'mysql-cdc', 'server-time-zone' = 'Asia/Shanghai');" +
		"CREATE TABLE b" + table + "'connector' = 'jdbc'); INSERT INTO b SELECT * FROM a"
	for version, applies := range map[planversion.Version]bool{planversion.V1: false, planversion.V2: false, planversion.V3: true} {
		s, problems := ParseVersion("test", script, nil, version)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		for _, options := range []string{string(s.File.Sources[0].Options), string(s.File.Sinks[0].Options)} {
			if strings.Contains(options, `"time_zone":"Asia/Shanghai"`) != applies || (len(s.File.Warnings) == 0) != applies {
				t.Errorf("version %d: got the options %s and the warnings %v", version, options, s.File.Warnings)
			}
		}
	}
}
