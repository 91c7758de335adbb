//go:build !light

package all

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector"
)

// The URL of a Flink jdbc table selects the database.
func TestTheJDBCURLSelectsTheDatabase(t *testing.T) {
	rows := schema.MustParse("id:int64,s:utf8?")
	for address, of := range map[string]string{"jdbc:mysql://db/shop?useSSL=false": "mysql", "jdbc:mariadb://db:3307/shop": "mysql", "jdbc:postgresql://db/shop": "postgres", "jdbc:oracle:thin:@db": ""} {
		options, err := json.Marshal(map[string]any{"url": address, "username": "u", "table-name": "t", "key": "id"})
		if err != nil {
			t.Fatal(err)
		}
		sink, err := OpenSink(t.Context(), Environment{}, "jdbc", options, rows, connector.SinkPlan{Mode: connector.Upsert, Key: []string{"id"}, Guarantee: connector.ExactlyOnce})
		if (err == nil) != (of != "") {
			t.Errorf("%s: %v", address, err)
		}
		if err == nil {
			err = sink.Close()
		}
		if _, scan := OpenSource(t.Context(), Environment{}, "jdbc", options, rows); err != nil || scan != nil {
			if of != "" || !strings.Contains(scan.Error(), "invalid database URL") {
				t.Errorf("%s: %v, %v", address, err, scan)
			}
		}
	}
}
