package deploy

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestSourceOptionsThatInvalidatePositions(t *testing.T) {
	const (
		files   = "'connector' = 'file', 'path' = '/data/in/', 'format' = 'json'"
		watched = files + ", 'watch' = '1 s'"
		topic   = "'connector' = 'topic', 'topic' = 'a'"
		lake    = "'connector' = 'iceberg', 'path' = '/data/t'"
		bounded = topic + ", 'scan.bounded.mode' = 'latest-offset'"
	)
	script := func(options string) string {
		return "SET 'pipeline.name' = 'p'; SET 'execution.runtime-mode' = 'streaming'; CREATE TABLE a (id INT) WITH (" + options + ");" +
			"CREATE TABLE o (id INT) WITH ('connector' = 'topic', 'topic' = 'o'); INSERT INTO o SELECT id FROM a;"
	}
	for _, e := range []revision{
		{files, watched, "input again"},
		{watched, files, "input again"},
		{watched, watched + ", 'ordered_names' = 'true'", "input again"},
		{watched + ", 'ordered_names' = 'true'", watched, "input again"},
		{bounded, topic, "would not read new records"},
		{lake, lake + ", 'streaming' = 'true'", "would not read new records"},
		{watched, files + ", 'watch' = '5 s', 'ordered_names' = 'false'", ""},
		{topic, bounded, ""},
	} {
		was := revise(t, nil, script(e.old), planversion.Latest).Graph
		now := revise(t, was, script(e.now), planversion.Latest)
		for _, at := range []catalog.Positions{catalog.PositionsKeep, catalog.PositionsStart} {
			from := baseline{oldGraph: was, savepoint: &catalog.Savepoint{}, saved: &snapshot.Manifest{}, positions: at}
			if err := now.compare(t, from, planOptions{}).checkSourceModes(); (err != nil) != (e.want != "" && at == catalog.PositionsKeep) {
				t.Errorf("from a savepoint of %s to %s, with the positions %q: got the error %v", e.old, e.now, at, err)
			}
		}
		got := changedSourceMode(was, now.Graph)
		if !strings.Contains(got, e.want) || (got == "") != (e.want == "") {
			t.Errorf("from %s to %s: got %q, want %q", e.old, e.now, got, e.want)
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
