package iceberg

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/iceberg-go/table/dv"

	"github.com/weirstream/weir/platform/record/connector"
)

// versioned returns a table of cities that Iceberg's Java library has created.
func (e engines) versioned(t *testing.T, version string) *lake {
	l := e.inCatalog(t)
	l.do(l.java, object{"do": "create", "version": version})
	return l
}

func (l *lake) insert(engine *others, ids ...int) {
	l.t.Helper()
	var rows []object
	for _, id := range ids {
		rows = append(rows, object{"id": id, "city": "a"})
	}
	l.do(engine, object{"do": "append", "rows": rows})
}

// expectIDs compares the rows of the source and of the Java library with those that insert has written.
func (l *lake) expectIDs(what string, ids ...int) {
	l.t.Helper()
	same(l.t, what+", source", readAll(l.t, l.cfg, cities), citiesOf(ids))
	same(l.t, what+", Java", l.java.do(l.t, object{"catalog": object{"uri": l.cfg.Catalog.Address}, "table": l.cfg.Catalog.Table, "do": "rows"}), citiesOf(ids))
}

func citiesOf(ids []int) (rows []string) {
	for _, id := range ids {
		rows = append(rows, city(id, "a"))
	}
	return rows
}

// follower reads a table with a new streaming reader for each call.
type follower struct {
	*lake
	at connector.Position
}

func (f *follower) read(columns string) ([]string, error) {
	r, err := openReader(f.t, SourceConfig{Config: f.cfg, Streaming: true}, columns, f.at)
	if err != nil {
		return nil, err
	}
	defer func() { f.at = r.Position() }()
	return drain(f.t, r)
}

func (f *follower) expect(what string, ids ...int) {
	f.t.Helper()
	rows, err := f.read(cities)
	if err != nil {
		f.t.Fatalf("%s: %v", what, err)
	}
	same(f.t, what, rows, citiesOf(ids))
}

func expectPermanent(t *testing.T, err error, want string) {
	t.Helper()
	if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want a permanent error with %q", err, want)
	}
}

func TestFormatVersions(t *testing.T) {
	e := startEngines(t)
	t.Run("version 1 and its upgrades", func(t *testing.T) { testVersion1(t, e.versioned(t, "1")) })
	t.Run("expired snapshots of version 1", func(t *testing.T) { testExpiryWithoutSequenceNumbers(t, e.versioned(t, "1")) })
	t.Run("version 3", func(t *testing.T) { testVersion3(t, e.versioned(t, "3")) })
	t.Run("a partition value without a column", func(t *testing.T) {
		l := e.versioned(t, "1")
		l.do(l.java, object{"do": "append without partition column", "rows": []object{{"id": 1}}})
		same(t, "the other column", readAll(t, l.cfg, "id:int64"), []string{`{"id":1}`})
		_, err := (&follower{lake: l}).read(cities)
		expectPermanent(t, err, `lacks the partition column "city"`)
	})
}

func testVersion1(t *testing.T, l *lake) {
	f := &follower{lake: l}
	f.expect("an empty table")
	l.insert(l.python, 1, 2)
	l.insert(l.java, 3)
	f.expect("appends", 1, 2, 3)
	l.insert(l.java, 4) // it merges the manifests
	l.insert(l.python, 5)
	f.expect("later appends", 4, 5)
	_, err := sinkOf(t, l.cfg, cities, "").Open(t.Context(), writerID)
	expectPermanent(t, err, "format version 1, but a sink can write only version 2")

	l.insert(l.java, 6)
	l.do(l.java, object{"do": "upgrade", "version": "2"})
	l.insert(l.java, 7)
	f.expect("appends around an upgrade", 6, 7)
	l.do(l.python, object{"do": "delete", "where": "id == 2"})
	l.do(l.java, object{"do": "equality delete", "id": 3})
	l.do(l.java, object{"do": "upgrade", "version": "3"})
	l.insert(l.java, 8)
	l.do(l.java, object{"do": "deletion vectors", "ids": []int{4}})
	l.expectIDs("files of all versions", 1, 5, 6, 7, 8)
}

func testExpiryWithoutSequenceNumbers(t *testing.T, l *lake) {
	fromEmpty, f := &follower{lake: l}, &follower{lake: l}
	fromEmpty.expect("an empty table")
	l.insert(l.python, 1)
	f.expect("the first snapshot", 1)
	behind := *f
	l.insert(l.python, 2)
	l.do(l.python, object{"do": "expire"}) // it clears the parent of the current snapshot
	f.expect("after the last snapshot that was read has expired", 2)
	l.insert(l.python, 3)
	l.do(l.python, object{"do": "expire"})
	for _, f := range []*follower{fromEmpty, &behind} {
		if rows, err := f.read(cities); len(rows) > 0 || !errors.As(err, new(*connector.DataLost)) {
			t.Errorf("after an unread snapshot has expired: %q, %v", rows, err)
		}
	}
	// The first snapshot after an upgrade has the next sequence number, although it is not the next snapshot.
	l.do(l.java, object{"do": "upgrade", "version": "2"})
	l.insert(l.python, 4)
	l.do(l.python, object{"do": "expire"})
	for _, f := range []*follower{fromEmpty, &behind, f} {
		if rows, err := f.read(cities); len(rows) > 0 || !errors.As(err, new(*connector.DataLost)) {
			t.Errorf("after an upgrade: %q, %v", rows, err)
		}
	}
}

func testVersion3(t *testing.T, l *lake) {
	f := &follower{lake: l}
	l.insert(l.java, 1, 2, 3)
	f.expect("the first snapshot", 1, 2, 3)
	l.insert(l.java, 4, 5, 6)
	f.expect("an append", 4, 5, 6)
	l.do(l.java, object{"do": "deletion vectors", "ids": []int{1, 3, 5}})
	l.insert(l.java, 7)
	l.expectIDs("two vectors in one file", 2, 4, 6, 7)
	_, err := f.read(cities)
	expectPermanent(t, err, "updates or deletes rows")
	_, err = sinkOf(t, l.cfg, cities, "").Open(t.Context(), writerID)
	expectPermanent(t, err, "format version 3, but a sink can write only version 2")

	l.do(l.java, object{"do": "add version 3 columns"})
	same(t, "the earlier columns", readAll(t, l.cfg, cities), citiesOf([]int{2, 4, 6, 7}))
	for columns, want := range map[string]string{
		"currency:utf8?": `"currency", which has an initial default`, "at:datetime?": "type timestamp_ns, which is not supported", "v:utf8?": "type variant, which is not supported",
	} {
		_, err := (&follower{lake: l}).read(columns)
		expectPermanent(t, err, want)
	}

	vectors, _ := filepath.Glob(strings.TrimPrefix(strings.TrimPrefix(l.metadata().Location(), "file://"), "file:") + "/data/*.puffin")
	if len(vectors) != 1 {
		t.Fatalf("the Puffin files are %q", vectors)
	}
	content, err := os.ReadFile(vectors[0])
	if err != nil {
		t.Fatal(err)
	}
	content[30] ^= 1 // within the first bitmap
	if err := os.WriteFile(vectors[0], content, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = (&follower{lake: l}).read(cities)
	expectPermanent(t, err, "cannot read a deletion vector")
}

func TestAnEncryptedTableIsRejected(t *testing.T) {
	var file object
	if err := json.Unmarshal(metadataWith(t, object{}).text, &file); err != nil {
		t.Fatal(err)
	}
	file["format-version"], file["next-row-id"], file["properties"] = 3, 0, object{encryptionProperty: "key"}
	text, _ := json.Marshal(file)
	_, err := readMetadata(text)
	expectPermanent(t, err, "table encryption is not supported")
}

func FuzzDeletionVector(f *testing.F) {
	bitmap := dv.NewRoaringPositionBitmap()
	bitmap.SetRange(3, 9)
	blob, err := dv.SerializeDV(bitmap)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(blob, uint16(6))
	f.Fuzz(func(t *testing.T, blob []byte, count uint16) {
		if rows, err := decodeVector(blob, int64(count)); err == nil && len(rows) != int(count) {
			t.Errorf("got %d positions, want %d", len(rows), count)
		}
	})
}
