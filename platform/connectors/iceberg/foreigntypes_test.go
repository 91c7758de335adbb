package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/record/connector"
)

// createTable creates a table with columns that no sink would declare.
func createTable(t *testing.T, cfg Config, columns string) {
	t.Helper()
	m := metadataWith(t, object{"last-column-id": 100, "schemas": json.RawMessage(`[{"schema-id":0,"type":"struct","fields":` + columns + `}]`), "location": cfg.Location})
	err := newTableStore(&cfg).files.create(t.Context(), cfg.Location+"/metadata/v1.metadata.json", m.text)
	if err != nil {
		t.Fatal(err)
	}
}

func TestUUIDAndFixedColumnsAreUpsertedAndCompacted(t *testing.T) {
	const columns = "u:utf8,f:binary?,l:list<utf8?>?"
	cfg := Config{Location: "file://" + t.TempDir(), Key: []string{"u"}, Compact: true}
	createTable(t, cfg, `[{"id":1,"name":"u","required":true,"type":"uuid"},{"id":2,"name":"f","required":false,"type":"fixed[3]"},
		{"id":3,"name":"l","required":false,"type":{"type":"list","element-id":4,"element":"uuid","element-required":false}}]`)
	id := func(n int) string { return fmt.Sprintf("%x0000000-0000-4000-8000-00000000000a", n) }
	row := func(n int, fixed string) string { return fmt.Sprintf(`{"u":%q,"f":%q,"l":[%[1]q]}`, id(n), fixed) }
	s, want := sinkOf(t, cfg, columns, ""), []string{}
	for n := 1; n <= compactionFanIn; n++ {
		commitRows(t, s, uint64(n), row(n, "YWJj"))
		want = append(want, row(n, "YWJj"))
	}
	same(t, "operation", (&lake{t: t, cfg: cfg}).operations()[compactionFanIn:], []string{string(table.OpReplace)})
	want[len(want)-1] = row(compactionFanIn, "eHl6")
	commitRows(t, s, compactionFanIn+1, want[len(want)-1])
	same(t, "rows", readAll(t, cfg, columns), want)
	found := startOthers(t).do(t, object{"do": "ask", "folder": cfg.Location, "query": "SELECT CAST(MAX(u) AS VARCHAR), COUNT(DISTINCT f), COUNT(*) FROM lake"})
	same(t, "PyIceberg", found, []string{fmt.Sprintf(`[%q, 2, %d]`, id(compactionFanIn), compactionFanIn)})

	w := openWriter(t, s)
	b := rowsFrom(t, columns, row(9, "YWJj"), strings.Replace(row(9, "YWJj"), "00a", "00A", 1), row(9, "YQ=="), strings.Replace(row(9, "YWJj"), `["`, `["x`, 1))
	defer b.Release()
	var refused *connector.Refused
	if err := w.Write(b); !errors.As(err, &refused) || len(refused.Rows) != 3 || refused.Rows[0].Row != 1 {
		t.Errorf("got %v, want the last three rows to be rejected", err)
	}
}

func TestAFileThatLacksAColumnWithADefaultIsNeitherReadNorCompacted(t *testing.T) {
	cfg := Config{Location: "file://" + t.TempDir(), Compact: true}
	createTable(t, cfg, `[{"id":1,"name":"id","required":false,"type":"long"},{"id":2,"name":"currency","required":false,"type":"string","initial-default":"EUR"}]`)
	s := sinkOf(t, cfg, "id:int64", "")
	for n := range compactionFanIn {
		put(t, s, uint64(n+1), `{"id":1}`)
	}
	if operations := (&lake{t: t, cfg: cfg}).operations(); len(operations) != compactionFanIn {
		t.Errorf("the operations are %q", operations)
	}
	if rows := readAll(t, cfg, "id:int64"); len(rows) != compactionFanIn {
		t.Errorf("the rows are %q", rows)
	}
	r, err := openReader(t, SourceConfig{Config: cfg}, "currency:utf8?", nil)
	if err == nil {
		_, err = drain(t, r)
	}
	if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), `"currency", which has an initial default`) {
		t.Errorf("got %v", err)
	}
}
