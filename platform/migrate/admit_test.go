package migrate

import (
	"errors"
	"fmt"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestASourceWaitsForTheUpgradeIfItsTasksWouldDisagreeOnSplits(t *testing.T) {
	const graph = `{"version":8,"file_version":3,"stages":[{"id":0,"name":"in","parallelism":%d,"operators":[
{"id":"in","kind":"source","config":{"connector":%q,"options":{%s}},"outputs":["k:int32"]}]}]}`
	const directory = `"path":"in/","format":"json","watch":"1s"`
	for _, c := range []struct {
		parallelism        int
		connector, options string
		waits              bool
	}{
		{2, "file", directory + `,"splits":2`, true},
		{2, "file", directory + `,"splits":"4"`, true},
		{1, "file", directory + `,"splits":2`, false},
		{2, "file", directory, false},
		{2, "postgres", `"url":"postgres://localhost/db","table":"t"`, true},
		{2, "topic", `"topic":"default/t","format":"json"`, false},
	} {
		g, err := DecodeGraph(fmt.Appendf(nil, graph, c.parallelism, c.connector, c.options))
		if err != nil {
			t.Fatal(err)
		}
		if during, after := Admit(g, catalog.PreviousFormat), Admit(g, catalog.Format); errors.Is(during, ErrUpgrading) != c.waits || after != nil {
			t.Errorf("%+v: %v during the upgrade, and %v after it", c, during, after)
		}
	}
}
