package server

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// editedSink is a sink that writes to the table t of a SQLite file.
type editedSink struct {
	name, file  string
	respelled   bool // the options differ, but name the same file
	parallelism int
}

func (s editedSink) path(dir string) string {
	return dir + map[bool]string{false: "/", true: "/./"}[s.respelled] + s.file + ".db"
}

func scriptWithSinks(dir string, sinks []editedSink) string {
	text := editingSettings + "CREATE TABLE events (id INT) WITH ('connector' = 'topic', 'topic' = 'events');\n"
	for _, s := range sinks {
		text += fmt.Sprintf("CREATE TABLE %[1]s (id INT) WITH ('connector' = 'sqlite', 'table' = 't', 'path' = '%[2]s');\nINSERT INTO %[1]s SELECT id FROM events;\n", s.name, s.path(dir))
	}
	return fmt.Sprintf("SET 'parallelism.default' = '%d';\n%s", cmp.Or(sinks[0].parallelism, 1), text)
}

func fileWithSinks(dir string, sinks []editedSink) string {
	text := "pipeline: p\ncheckpoint: {interval: 50ms}\nsources:\n  events: {topic: events, format: json, columns: 'id:int32'}\nsinks:\n"
	for _, s := range sinks {
		text += fmt.Sprintf("  %s: {input: events, connector: sqlite, options: {table: t, path: '%s'}}\n", s.name, s.path(dir))
	}
	return text
}

func (e *editing) applyAndResume(file string) {
	e.t.Helper()
	if _, err := e.pipelines.ApplyPipeline(e.ctx, connect.NewRequest(&weirv1.ApplyPipelineRequest{File: file})); err != nil {
		e.t.Fatalf("%v\n%s", err, file)
	}
	if _, err := e.pipelines.ResumePipeline(e.ctx, connect.NewRequest(&weirv1.ResumePipelineRequest{Name: "p"})); err != nil {
		e.t.Fatal(err)
	}
}

// The sinks x and y write to the files a and b. The file a is restored from a backup, and the pipeline is edited.
func TestAnEditDoesNotHideARollbackOfADestination(t *testing.T) {
	t.Parallel()
	x, y := editedSink{name: "x", file: "a"}, editedSink{name: "y", file: "b"}
	for name, c := range map[string]struct {
		format func(string, []editedSink) string
		sinks  []editedSink
		early  bool // the edited pipeline runs before the rollback
		lost   bool
	}{
		"other options":                {sinks: []editedSink{{name: "x", file: "a", respelled: true}, y}, lost: true},
		"renamed":                      {sinks: []editedSink{{name: "z", file: "a"}, y}, lost: true},
		"renamed in a pipeline file":   {sinks: []editedSink{{name: "z", file: "a"}, y}, lost: true, format: fileWithSinks},
		"renamed, other options":       {sinks: []editedSink{{name: "z", file: "a", respelled: true}, y}, lost: true},
		"renamed and rescaled":         {sinks: []editedSink{{name: "z", file: "a", parallelism: 2}, y}, lost: true},
		"renamed, name reused":         {sinks: []editedSink{{name: "z", file: "a"}, {name: "x", file: "c"}}, lost: true},
		"names swapped":                {sinks: []editedSink{{name: "y", file: "a"}, {name: "x", file: "b"}}, lost: true},
		"renamed before the rollback":  {sinks: []editedSink{{name: "z", file: "a"}, y}, lost: true, early: true},
		"removed":                      {sinks: []editedSink{y}},
		"removed, the other renamed":   {sinks: []editedSink{{name: "x", file: "b"}}},
		"replaced by a new, empty one": {sinks: []editedSink{{name: "z", file: "c"}, y}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, format := startEditing(t, "events"), c.format
			if format == nil {
				format = scriptWithSinks
			}
			write := func(id int, sinks ...editedSink) {
				e.publish("events", 0, `{"id":%d}`, id)
				for _, s := range sinks {
					query := fmt.Sprintf("CREATE TABLE t (id INT) WITH ('connector' = 'sqlite', 'table' = 't', 'path' = '%s'); SELECT id FROM t WHERE id = %d", s.path(e.dir), id)
					e.untilReadable(query)
					e.until(query, []string{fmt.Sprintf("[%d]", id)})
				}
				e.stop("p")
			}
			original, edited, backup := format(e.dir, []editedSink{x, y}), format(e.dir, c.sinks), t.TempDir()
			e.mustApply(&weirv1.ApplyPipelineRequest{File: original}, nil)
			write(1, x, y)
			replaceDatabase(t, e.dir, backup)
			e.applyAndResume(original)
			write(2, x, y)
			if c.early {
				e.applyAndResume(edited)
				write(3, c.sinks...)
			}
			replaceDatabase(t, backup, e.dir)
			e.applyAndResume(edited)
			if !c.lost {
				write(4, c.sinks...)
				return
			}
			e.untilStatus("p", func(p *weirv1.Pipeline) bool {
				return p.GetState() == "failed" && strings.Contains(p.GetError(), "data_lost")
			})
		})
	}
}

// replaceDatabase copies the SQLite file a, with its WAL, to another directory.
func replaceDatabase(t *testing.T, from, to string) {
	t.Helper()
	for _, name := range []string{"a.db", "a.db-wal", "a.db-shm"} {
		err := os.RemoveAll(filepath.Join(to, name))
		if content, missing := os.ReadFile(filepath.Join(from, name)); err == nil && missing == nil {
			err = os.WriteFile(filepath.Join(to, name), content, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestRenamingAFileSinkKeepsTheRowsOfItsOpenFile(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "events")
	script := func(name string) *weirv1.ApplyPipelineRequest {
		return &weirv1.ApplyPipelineRequest{File: editingSettings + fmt.Sprintf(`CREATE TABLE events (k INT, v INT) WITH ('connector' = 'topic', 'topic' = 'events');
CREATE TABLE %[1]s (k INT, v INT) WITH ('connector' = 'file', 'format' = 'json', 'path' = '%[2]s/out/', 'roll_interval' = '1h');
CREATE MATERIALIZED VIEW seen AS SELECT k FROM events; INSERT INTO %[1]s SELECT * FROM events;`, name, e.dir)}
	}
	e.mustApply(script("x"), nil)
	e.publish("events", 0, `{"k":1,"v":2}`)
	e.until("SELECT * FROM seen", []string{"[1]"})
	e.mustApply(script("z"), nil)
	e.stop("p")
	if got := e.rowsInFiles("out"); !slices.Equal(got, []string{"[1,2]"}) {
		t.Errorf("the files contain %q", got)
	}
}
