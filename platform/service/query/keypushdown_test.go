package query

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// narrowed plans a query over a view v with the given key, and returns how the view is read.
func narrowed(t *testing.T, postgres bool, key, sql string) *held {
	t.Helper()
	v := pipelines.View{Config: view.Config{Name: "v", Columns: []view.Column{
		{Name: "city", Type: sqltype.String()}, {Name: "id", Type: sqltype.Of(sqltype.Int)}, {Name: "n", Type: sqltype.Of(sqltype.BigInt)},
		{Name: "d", Type: sqltype.Of(sqltype.Date)}, {Name: "ts", Type: sqltype.TimeOf(sqltype.Timestamp, 3)}, {Name: "price", Type: sqltype.Type{Kind: sqltype.Decimal, Precision: 10, Scale: 2}},
	}}, Pipeline: &catalog.Pipeline{Name: "p"}, Key: strings.Fields(key)}
	var fields []schema.Field
	for _, c := range v.Columns {
		stored, err := c.Type.Columns()
		if err != nil {
			t.Fatal(err)
		}
		fields = append(fields, schema.Field{Name: c.Name, Type: stored})
	}
	var err error
	if v.Input, err = schema.New(fields...); err != nil {
		t.Fatal(err)
	}
	tables := &tables{views: &queryViews{service: &Service{}, listed: true, known: []pipelines.View{v}, held: map[string]*held{}}}
	source := syntax.Parse(nil, sql)
	if postgres {
		statements, bad := dialect.Parse(sql)
		if bad != nil {
			t.Fatal(bad)
		}
		parsed, bad := statements[0].Resolve(&dialect.SessionValues{}, nil)
		if bad != nil {
			t.Fatal(bad)
		}
		if bad := dialect.Rewrite(parsed.Statement, "default"); bad != nil {
			t.Fatal(bad)
		}
		source = parsed.Script("")
	}
	script, problems, err := sqlfile.Compile(budget.New(t.Context(), nil), sqlfile.Request{Name: "query", SQL: source, Topics: tables, Once: true})
	if err != nil || len(problems) > 0 {
		t.Fatalf("%s: %v, %v", sql, problems, err)
	}
	tables.narrow(script.File)
	return tables.views.held["v"]
}

func TestFiltersOnKeysReadOnlyThoseKeys(t *testing.T) {
	const scan = "scan"
	for _, c := range []struct{ key, where, want string }{
		{"city id", "city = 'Oslo' AND id = 5", `["Oslo",5]`},
		{"city id", "5 = id AND n > 1 AND city = 'Oslo'", `["Oslo",5]`},
		{"city id", "city IN ('Oslo', 'Rome') AND id IN (5, 6)", `["Oslo",5] ["Oslo",6] ["Rome",5] ["Rome",6]`},
		{"city id", "(city = 'Oslo' AND id = 5) OR (id = 6 AND city = 'Rome' AND n > 0)", `["Oslo",5] ["Rome",6]`},
		{"city id", "city = 'Oslo'", scan},
		{"city id", "city = 'Oslo' OR id = 5", scan},
		{"city id", "NOT (city = 'Oslo' AND id = 5)", scan},
		{"city id", "CAST(city AS VARCHAR(2)) = 'Os' AND id = 5", scan},
		{"city id", "city = CAST('Oslo and more' AS VARCHAR(4)) AND id = 5", `["Oslo",5]`},
		{"city id", "UPPER(city) = 'Oslo' AND id = 5", scan},
		{"id", "id = 5 UNION ALL SELECT city, id, n FROM v", scan},
		{"id", "id = 5.5", scan},
		{"id", "id IN (7, 5, 7, 3000000000)", "5 7"},
		{"id", "id = 5 OR n = 1", scan},
		{"id", "id NOT IN (5, 7)", scan},
		{"id", "id = 2 + 3", "5"},
		{"id", "ARRAY_CONTAINS(ARRAY[5, 7], id)", "5 7"},
		{"id", "pg: id = ANY('{5,NULL,7}')", "5 7"},
		{"id", "pg: id = ANY(ARRAY[5, 7])", "5 7"},
		{"id", "pg: id = ANY(CAST('{5,7}' AS BIGINT ARRAY))", "5 7"},
		{"id", "pg: id <> ANY('{5,7}')", scan},
		{"id", "pg: id IN ('5', 7) OR id = CAST('9' AS BIGINT)", "5 7 9"},
		{"city id", "pg: (city, id) IN (('Oslo', 5), ('Rome', 6))", `["Oslo",5] ["Rome",6]`},
		{"d", "d = DATE '2026-01-02'", "2026-01-02"},
		{"ts", "ts = TIMESTAMP '2026-01-02 03:04:05'", "2026-01-02T03:04:05"},
		{"ts", "pg: ts = CAST('2026-01-02 03:04:05' AS TIMESTAMP(6))", "2026-01-02T03:04:05"},
		{"price", "price IN (1.5, 2)", "1.50 2.00"},
		{"price", "price = 1.555", scan},
	} {
		where, postgres := strings.CutPrefix(c.where, "pg: ")
		h := narrowed(t, postgres, c.key, "SELECT city, id, n FROM v WHERE "+where)
		by, err := h.Input.Project(h.Key...)
		if err != nil {
			t.Fatal(err)
		}
		var keys []string
		for _, k := range h.keys {
			text, err := json.KeyText(by, k)
			if err != nil {
				t.Fatal(err)
			}
			keys = append(keys, strings.Trim(text, `"`))
		}
		if h.keys == nil {
			keys = []string{scan}
		}
		if !slices.Equal(keys, strings.Fields(c.want)) {
			t.Errorf("%s: reads %s, want %s", c.where, keys, c.want)
		}
	}
}

func TestLimitWithoutOrderEndsTheScan(t *testing.T) {
	for sql, want := range map[string]int64{
		"SELECT * FROM v LIMIT 10":                             10,
		"SELECT id + 1 FROM v WHERE n > 3 LIMIT 10 OFFSET 5":   15,
		"SELECT * FROM v FETCH FIRST 3 ROWS ONLY":              3,
		"SELECT COUNT(*) FROM (SELECT id FROM v LIMIT 7) AS t": 7,
		"SELECT * FROM v ORDER BY n LIMIT 10":                  0,
		"SELECT DISTINCT city FROM v LIMIT 10":                 0,
		"SELECT COUNT(*) FROM v LIMIT 1":                       0,
		"SELECT * FROM v OFFSET 5 ROWS":                        0,
	} {
		var got int64
		if l := narrowed(t, false, "id", sql).limit; l != nil && len(l.order) == 0 { // only an index serves an order
			got = l.rows
		}
		if got != want {
			t.Errorf("%s: the limit is %d, want %d", sql, got, want)
		}
	}
}
