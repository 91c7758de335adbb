package iceberg

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/weirstream/weir/platform/base/failpoint"
)

// fill commits one file short of a compaction, and returns the rows.
func fill(t *testing.T, s *Sink) (rows []string) {
	t.Helper()
	for i := 1; i < compactionFanIn; i++ {
		rows = append(rows, city(i, "a"), city(100+i, "a"))
		commitRows(t, s, uint64(i), rows[len(rows)-2:]...)
	}
	return rows
}

func TestCompaction(t *testing.T) {
	e := startEngines(t)
	const compaction = `"operation":"replace"`
	for name, c := range map[string]struct {
		disturb     func(l *lake)
		added, gone string
		files       string // data files afterwards
		orphans     int
	}{
		"undisturbed":              {disturb: func(*lake) {}, files: "1"},
		"killed before its commit": {disturb: func(l *lake) { l.t.Cleanup(failpoint.Fail(failpoint.SinkChunkPublished, 2)) }, files: "8", orphans: 1},
		"its response is lost":     {disturb: func(l *lake) { l.loseResponse(compaction, false) }, files: "1"},
		"it is sent twice":         {disturb: func(l *lake) { l.loseResponse(compaction, true) }, files: "1"},
		"a concurrent append": {disturb: func(l *lake) {
			l.before(compaction, func() { l.do(l.python, object{"do": "append", "rows": []object{{"id": 50, "city": "b"}}}) })
		}, added: city(50, "b"), files: "2"},
		"a concurrent copy-on-write delete": {disturb: func(l *lake) {
			l.before(compaction, func() { l.do(l.python, object{"do": "delete", "where": "id == 2"}) })
		}, gone: city(2, "a"), files: "8"},
		"a concurrent equality delete": {disturb: func(l *lake) {
			l.before(compaction, func() { l.do(l.java, object{"do": "equality delete", "id": 2}) })
		}, gone: city(2, "a"), files: "8"},
		"an earlier equality delete": {disturb: func(l *lake) { l.do(l.java, object{"do": "equality delete", "id": 2}) }, gone: city(2, "a"), files: "1"},
	} {
		t.Run(name, func(t *testing.T) {
			l := e.inCatalog(t)
			l.cfg.Compact = true
			s := sinkOf(t, l.cfg, cities, "")
			rows := append(fill(t, s), city(8, "a"), c.added)
			c.disturb(l)
			commitRows(t, s, compactionFanIn, city(8, "a"))
			l.check("rows", cities, slices.DeleteFunc(rows, func(row string) bool { return row == "" || row == c.gone })...)
			if files, orphans := l.metadata().CurrentSnapshot().Summary.Properties["total-data-files"], l.orphans(); files != c.files || len(orphans) != c.orphans {
				t.Errorf("%s data files and the orphans %v, want %s and %d", files, orphans, c.files, c.orphans)
			}
		})
	}
}

func TestCompactionKeepsColumnsThatTheSinkDoesNotWrite(t *testing.T) {
	cfg := Config{Location: "file://" + t.TempDir(), Compact: true}
	put(t, sinkOf(t, cfg, allColumns, ""), 1, `{"id":0,"price":-12.50,"city":"Ålesund","at":"2026-01-02T03:04:05.678901Z","tags":["a",null],"counts":{"k":7},"of":{"x":1,"y":"z"}}`)
	want, s := visible(t, sinkOf(t, cfg, allColumns, ""), allColumns), sinkOf(t, cfg, "id:int64", "")
	for i := 1; i < compactionFanIn; i++ {
		put(t, s, uint64(i+1), fmt.Sprintf(`{"id":%d}`, i))
	}
	l := lake{t: t, cfg: cfg}
	same(t, "operation", l.operations()[compactionFanIn:], []string{string(table.OpReplace)})
	same(t, "first row", readAll(t, cfg, allColumns)[:1], want)
}

func TestExpiry(t *testing.T) {
	e := startEngines(t)
	const expiry = "remove-snapshots"
	for name, c := range map[string]struct {
		disturb   func(l *lake)
		added     string
		snapshots int
		orphans   bool
	}{
		"undisturbed":             {disturb: func(*lake) {}, snapshots: 2},
		"killed after its commit": {disturb: func(l *lake) { l.t.Cleanup(failpoint.Fail(failpoint.SinkAckLost, 1)) }, snapshots: 2, orphans: true},
		"its response is lost":    {disturb: func(l *lake) { l.loseResponse(expiry, false) }, snapshots: 2},
		"a concurrent append": {disturb: func(l *lake) {
			l.before(expiry, func() { l.do(l.python, object{"do": "append", "rows": []object{{"id": 50, "city": "b"}}}) })
		}, added: city(50, "b"), snapshots: 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := e.inCatalog(t)
			l.cfg.Key, l.cfg.Compact = []string{"id"}, true
			s := sinkOf(t, l.cfg, cities, "")
			rows := fill(t, s)
			tagged, taggedRows := *l.metadata().currentID(), slices.Sorted(slices.Values(rows))
			l.do(l.java, object{"do": "tag"})
			first := commitRows(t, s, 8, city(1, "b"), city(8, "b"))
			commitRows(t, s, 9, city(1, "c"), deleted(8))
			rows[0] = city(1, "c")
			c.disturb(l)
			for more := true; more; {
				more, _ = s.expire(t.Context(), 0)
			}
			mustPublish(t, s, first) // the mark outlives the snapshot
			l.check("rows", cities, slices.DeleteFunc(append(rows, c.added), func(row string) bool { return row == "" })...)
			same(t, "tagged rows", l.java.do(t, object{"metadata": l.export(tagged)}), taggedRows)
			if snapshots, orphans := len(l.operations()), l.orphans(); snapshots != c.snapshots || (len(orphans) > 0) != c.orphans {
				t.Errorf("%d snapshots and the orphans %v", snapshots, orphans)
			}
		})
	}
}

func TestRetentionPolicies(t *testing.T) {
	const hour = int64(time.Hour / time.Millisecond)
	// Snapshot N was committed at hour N, and it is now 10:30. The main branch is 1 to 6, and 7 is a child of 2.
	start := time.Now().UnixMilli() - 10*hour - hour/2
	var snapshots []table.Snapshot
	for id := int64(1); id <= 7; id++ {
		snapshots = append(snapshots, table.Snapshot{SnapshotID: id, ParentSnapshotID: new(id - 1), SequenceNumber: id, TimestampMs: start + id*hour, ManifestList: "list"})
	}
	var log []table.SnapshotLogEntry
	for _, s := range snapshots[:6] {
		log = append(log, table.SnapshotLogEntry{SnapshotID: s.SnapshotID, TimestampMs: s.TimestampMs})
	}
	snapshots[6].ParentSnapshotID = new(int64(2))
	for _, c := range []struct {
		hours            int
		refs, properties object
		want             string
	}{
		{hours: 0, want: "123457"},
		{hours: 7, want: "12"}, // snapshot 3 was still current at 3:30
		{hours: 0, properties: object{"history.expire.min-snapshots-to-keep": "3"}, want: "1237"},
		{hours: 0, refs: object{"audit": object{"snapshot-id": 3, "type": "tag"}}, want: "12457"},
		{hours: 0, refs: object{"audit": object{"snapshot-id": 3, "type": "tag", "max-ref-age-ms": hour}}, want: "123457"},
		{hours: 0, refs: object{"test": object{"snapshot-id": 7, "type": "branch", "min-snapshots-to-keep": 2}}, want: "1345"},
		{hours: 0, refs: object{"main": object{"snapshot-id": 6, "type": "branch", "max-snapshot-age-ms": 8 * hour}}, want: "127"},
	} {
		m := metadataWith(t, object{"current-snapshot-id": 6, "last-sequence-number": 7, "snapshots": snapshots, "snapshot-log": log, "last-updated-ms": start + 7*hour,
			"refs": c.refs, "properties": c.properties})
		expired, _, err := m.expiry(time.Duration(c.hours) * time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, s := range expired {
			got += fmt.Sprint(s.SnapshotID)
		}
		if got != c.want {
			t.Errorf("%+v: expired %s", c, got)
		}
	}
}
