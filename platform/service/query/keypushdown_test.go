package query

import (
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/view"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Only what a query cannot want otherwise is left unread.
func TestAKeyIsReadAloneWhereTheQueryWantsNoOther(t *testing.T) {
	oslo5 := key.AppendInt(key.AppendBytes(nil, []byte("Oslo"), key.Inner), 5)
	for _, c := range []struct {
		where string
		want  []byte
	}{
		{"WHERE city = 'Oslo' AND id = 5", oslo5},
		{"WHERE 5 = id AND n > 1 AND city = 'Oslo'", oslo5},
		{"WHERE city = 'Oslo'", nil},
		{"WHERE city = 'Oslo' OR id = 5", nil},
		{"WHERE NOT (city = 'Oslo' AND id = 5)", nil},
		{"WHERE city = 'Oslo' AND id = 5.5", nil},
		{"WHERE city = 'Oslo' AND id = 5 AND id = 6", oslo5}, // the condition refuses the row
		{"WHERE city = 'Oslo' AND id = 3000000000", nil},
		{"WHERE CAST(city AS VARCHAR(2)) = 'Os' AND id = 5", nil},
		{"WHERE city = CAST('Oslo and more' AS VARCHAR(4)) AND id = 5", oslo5},
		{"WHERE UPPER(city) = 'Oslo' AND id = 5", nil},
		{"WHERE city = 'Oslo' AND id = 5 UNION ALL SELECT city, id, n FROM v", nil},
		{"", nil},
	} {
		v := pipelines.View{Config: view.Config{Name: "v", Columns: []view.Column{
			{Name: "city", Type: sqltype.String()}, {Name: "id", Type: sqltype.Of(sqltype.Int)}, {Name: "n", Type: sqltype.Of(sqltype.BigInt)},
		}}, Pipeline: &catalog.Pipeline{Name: "p"}, Input: schema.MustParse("city:utf8,id:int32,n:int64"), Key: []string{"city", "id"}}
		tables := &tables{views: &views{listed: true, known: []pipelines.View{v}, held: map[string]*held{}}}
		script, problems := sqlfile.ParseOnce("query", "SELECT city, id, n FROM v "+c.where, tables)
		if len(problems) > 0 {
			t.Errorf("%s: %v", c.where, problems)
			continue
		}
		tables.narrow(script.File)
		if got := tables.views.held["v"].only; string(got) != string(c.want) {
			t.Errorf("%s: the key is %q, want %q", c.where, got, c.want)
		}
	}
}
