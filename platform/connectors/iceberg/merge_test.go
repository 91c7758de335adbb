package iceberg

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/format/avro"
)

func TestSmallManifestsAreMerged(t *testing.T) {
	root := "file://" + t.TempDir() + "/t"
	s := sinkOf(t, Config{Location: root}, "id:int64,city:utf8?", "city")
	var rows, entries []string
	for i, city := range []string{`"Oslo"`, `null`, `"Bergen"`, `"Oslo"`, `"Tromsø"`, `"Oslo"`, `"Oslo"`} {
		rows = append(rows, fmt.Sprintf(`{"id": %d, "city": %s}`, i, city))
		put(t, s, uint64(i+1), rows[i])
		if i == 0 {
			setProperties(t, s, map[string]string{"commit.manifest.min-count-to-merge": "3"})
		}
		if i < 5 { // the fourth commit merges three manifests, and the sixth merges the result with two more
			entries = append(entries, fmt.Sprintf(`{"status":0,"sequence_number":%d,"file_sequence_number":%[1]d}`, i+1))
		}
	}
	m, err := s.catalog.load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	manifests, err := s.manifests(t.Context(), m.CurrentSnapshot())
	if err != nil || len(manifests) != 3 {
		t.Fatalf("%d manifests, want 3 (%v)", len(manifests), err)
	}
	l, part := manifests[0], manifests[0].Partitions()[0]
	if got := fmt.Sprintf("%d %d %d %d %t %s %s", l.ExistingDataFiles(), l.ExistingRows(), l.MinSequenceNum(), l.SequenceNum(), part.ContainsNull, *part.LowerBound, *part.UpperBound); got != "5 5 1 6 true Bergen Tromsø" {
		t.Errorf("merged manifest: %s", got)
	}
	file, err := s.files.read(t.Context(), l.FilePath())
	if err != nil {
		t.Fatal(err)
	}
	c, err := avro.ReadContainer(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	same(t, "entries", tableRows(t, c, schema.MustParse("status:int32,sequence_number:int64?,file_sequence_number:int64?")), entries)

	t.Run("PyIceberg", func(t *testing.T) {
		o := startOthers(t)
		same(t, "all rows", o.do(t, object{"do": "rows", "folder": root}), append([]string{"7 files"}, rows...))
		same(t, "one partition", o.do(t, object{"do": "rows", "folder": root, "where": "city == 'Bergen'"}), []string{"1 files", rows[2]})
	})
}
