package iceberg

import (
	"fmt"
	"testing"

	apache "github.com/apache/iceberg-go"
)

func TestFiltersFindRowsNextToAnEmptyPartitionValue(t *testing.T) {
	o := startOthers(t)
	for columns, other := range map[string]string{"id:int64,p:utf8?": "a", "id:int64,p:binary?": "YQ=="} {
		cfg := Config{Location: "file://" + t.TempDir(), Key: []string{"id"}}
		s := sinkOf(t, cfg, columns, "p")
		row := func(id int, p string) string { return fmt.Sprintf(`{"id":%d,"p":%q}`, id, p) }
		for i, changes := range [][]string{
			{row(1, ""), row(2, other), `{"id":3}`},
			{row(4, "")}, // the first manifest is inherited, and the new one has only the empty value
			{deleted(3)}, // the first manifest is rewritten
		} {
			commitRows(t, s, uint64(i+1), changes...)
			filters := map[string]int{"p is not null": min(i+2, 3), "p is null": 1 - i/2}
			if other == "a" { // PyIceberg's filter syntax has no binary literals
				filters["p == 'a'"], filters["p == ''"] = 1, min(i+1, 2)
			}
			for where, want := range filters {
				if got := o.do(t, object{"do": "rows", "folder": cfg.Location, "where": where}); len(got)-1 != want {
					t.Errorf("%s, commit %d, where %s: %q, want %d rows", columns, i+1, where, got, want)
				}
			}
		}
	}
}

func TestNullBoundsOfAStringPartitionAreRepaired(t *testing.T) {
	l := lake{t: t, cfg: Config{Location: "file://" + t.TempDir()}}
	openWriter(t, sinkOf(t, l.cfg, "id:int64?,p:utf8?", "id;p"))
	m := l.metadata()
	damaged := apache.NewManifestFile(formatVersion, "m.avro", 1, 0, 1).Partitions([]apache.FieldSummary{{ContainsNull: true}, {UpperBound: new([]byte("b"))}}).Build()
	if got := m.withEmptyBounds(damaged, m.CurrentSchema()).Partitions(); got[0].LowerBound != nil || got[1].LowerBound == nil || string(*got[1].UpperBound) != "b" {
		t.Errorf("got %+v", got)
	}
}
