package mysql

import (
	"errors"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/mysql/mysqltest"
)

func TestServerTimeZoneRejectsOnlyShiftedColumns(t *testing.T) {
	name := Name(mysqltest.Shared(t).Table(t, "n int PRIMARY KEY, ts timestamp NULL, dt datetime"))
	at := server(t)
	c, err := at.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.hangUp()
	for option, utc := range map[string]bool{
		`"url":"mysql://db/x"`:                             true,
		`"url":"mysql://db/x?serverTimezone=GMT+00:00"`:    true,
		`"server-time-zone":"Etc/UTC"`:                     true,
		`"server-time-zone":"Europe/London"`:               false,
		`"url":"jdbc:mysql://db/x?serverTimezone=GMT%2B8"`: false,
		`"url":"mysql://db/x?connectionTimeZone=-00:30"`:   false,
	} {
		v, err := captureSpec.Read([]byte(`{"table":"t","username":"u","hostname":"db","database":"x",` + option + `}`))
		if err != nil {
			t.Fatal(err)
		}
		configured, err := serverOf(captureSpec, v)
		if err != nil {
			t.Fatal(err)
		}
		at.zone = configured.zone
		table, err := at.describe(t.Context(), c, name)
		if err != nil {
			t.Fatal(err)
		}
		for column, want := range map[string]string{"ts:timestamp": "", "dt:datetime": "", "dt:utf8": "", "ts:datetime": "TIMESTAMP_LTZ", "ts:utf8": "TIMESTAMP_LTZ", "dt:timestamp": "TIMESTAMP"} {
			_, err := table.find(&schema.MustParse(column).Fields[0])
			if (err == nil) != (utc || want == "") || err != nil && (!errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "declare the column as "+want+" ")) {
				t.Errorf("%s, %s: got error %v", option, column, err)
			}
		}
	}
}
