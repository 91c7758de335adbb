package deploy

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// savedSplit returns a savepoint in which each source has one split with the given progress.
func savedSplit(g *jobgraph.Graph, progress string) *snapshot.Manifest {
	data, m := []byte(progress), &snapshot.Manifest{}
	chunk := snapshot.Chunk{Extent: snapshot.Extent{Inline: data, Length: int64(len(data))}, CRC: crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli))}
	for _, o := range g.Operators() {
		if o.Kind == source.Kind {
			items := []snapshot.ItemRef{{Kind: snapshot.KindSplit, Key: "0", Chunks: []snapshot.Chunk{chunk}}}
			m.Operators = append(m.Operators, snapshot.OperatorState{Operator: o.ID, Tasks: []snapshot.TaskState{{Items: items}}})
		}
	}
	return m
}

// Release 9edf33cb accepts all these changes with --from-savepoint. It skips a split that has ended, continues any other at its
// position, and reads a split with a new ID from the start. A change is rejected only if that loses or repeats records.
func TestSourceOptionsThatInvalidatePositions(t *testing.T) {
	const (
		files   = "'connector' = 'file', 'path' = '/data/in/', 'format' = 'json'"
		watched = files + ", 'watch' = '1 s'"
		topic   = "'connector' = 'topic', 'topic' = 'a'"
		lake    = "'connector' = 'iceberg', 'path' = '/data/t'"
		bounded = topic + ", 'scan.bounded.mode' = 'latest-offset'"
		scan    = "'connector' = 'sqlite', " + onSQLite
		polled  = "'connector' = 'http', 'url' = 'http://host1/?after={after}', 'poll_interval' = '1 s'"
		hybrid  = "'connector' = 'history', " + switching

		repeats, stalls = "input again", "would not read new records"
	)
	script := func(options string) string {
		columns := "id INT, ts TIMESTAMP(3)"
		options, hasKey := strings.CutPrefix(options, keyed)
		if hasKey {
			columns += ", PRIMARY KEY (id) NOT ENFORCED"
		}
		return "SET 'pipeline.name' = 'p'; SET 'execution.runtime-mode' = 'streaming'; CREATE TABLE a (" + columns + ") WITH (" + options + ");" +
			"CREATE TABLE o (id INT) WITH ('connector' = 'topic', 'topic' = 'o'); INSERT INTO o SELECT id FROM a;"
	}
	for _, e := range []struct{ old, now, reading, ended string }{
		{files, watched, repeats, repeats},
		{watched, files, repeats, repeats},
		{watched, watched + ", 'ordered_names' = 'true'", repeats, repeats},
		{watched + ", 'ordered_names' = 'true'", watched, repeats, repeats},
		{scan, scan + ", 'splits' = '2'", repeats, repeats},
		{scan, keyed + scan, repeats, ""},
		{bounded, topic, "", stalls},
		{lake, lake + ", 'streaming' = 'true'", "", stalls},
		{hybrid + ", 'live.bounded' = 'true'", hybrid, "", stalls},
		{hybrid, hybrid + ", 'live.bounded' = 'true'", "", ""},
		{polled, polled + ", 'cursor_field' = 'order_id'", "", ""},
		{watched, files + ", 'watch' = '5 s', 'ordered_names' = 'false'", "", ""},
		{topic, bounded, "", ""},
	} {
		was := revise(t, nil, script(e.old)).Graph
		now := revise(t, was, script(e.now))
		check := func(start string, from baseline, want string) {
			from.oldGraph = was
			if err := now.compare(t, from, planOptions{}).checkSourceModes(t.Context(), nil); (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("from %s to %s, starting from %s: got %v, want %q", e.old, e.now, start, err, want)
			}
		}
		check("a running pipeline", baseline{old: &catalog.Pipeline{Job: catalog.Job{Last: &catalog.Checkpoint{}}}}, cmp.Or(e.reading, e.ended))
		for progress, want := range map[string]string{`{}`: "", `{"position":1}`: e.reading, `{"position":1,"ended":true}`: e.ended} {
			from := baseline{savepoint: &catalog.Savepoint{}, saved: savedSplit(was, progress)}
			check(progress, from, want)
			from.positions = catalog.PositionsStart
			check("the start", from, "")
		}
	}
}

func TestAnotherDatabaseIsAnotherDestination(t *testing.T) {
	checkEdits(t, `SET 'pipeline.name' = 'p';
CREATE TABLE a (id INT, v INT) WITH ('connector' = 'topic', 'topic' = 'a');
CREATE TABLE o (id INT, v INT, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://db:5432/staging', 'username' = 'u', 'table-name' = 'o');
INSERT INTO o SELECT id, v FROM a;`, []revision{
		{"/staging", "/production", "+sink o"},
		{"/staging", "/staging?sslmode=require", ""},
		{"db:5432", "moved:5433", ""},
	})
}
