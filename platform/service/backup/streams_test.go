package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/server"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/topics/embednats"
)

func TestAPipelineOnTopicsWithSeveralStreamsResumesFromABackup(t *testing.T) {
	external, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(external.Close)
	setMapping := func(source, destination string) {
		if err := external.SetMapping(source, destination); err != nil {
			t.Fatal(err)
		}
	}
	first := freshWith(t, server.Options{NATSURL: external.URL()})
	for _, name := range []string{"events", "copies"} {
		create := []string{"topic", "create", name, "--partitions", "5", "--streams", "3"}
		mapping := "weir.t.default." + name + ".{{partition(5,1)}}.k.{{wildcard(1)}}"
		first.refused(cli.ExitRefused, mapping, create...)
		setMapping(name+".*", mapping)
		first.must(create...)
	}
	publish := func(c *cluster, lines string) {
		if _, problems, exit := c.weir([]byte(lines), "topic", "publish", "events", "--file", "-", "--key", "n"); exit != 0 {
			t.Fatal(problems)
		}
	}
	script, file := filepath.Join(t.TempDir(), "copy.sql"), filepath.Join(t.TempDir(), "backup.tar")
	if err := os.WriteFile(script, []byte(`
		CREATE TABLE events (n INT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');
		CREATE TABLE copies (n INT) WITH ('connector' = 'topic', 'topic' = 'copies', 'format' = 'json', 'key' = 'n');
		INSERT INTO copies SELECT n FROM events;`), 0o600); err != nil {
		t.Fatal(err)
	}
	const read = "topic read copies --from start --until-end"
	records := make([]string, 20)
	for i := range records {
		records[i] = fmt.Sprintf(`{"n":%d}`, i)
	}
	first.must("pipeline", "apply", script)
	publish(first, strings.Join(records[:10], "\n"))
	first.eventually(read, records[:10]...)
	first.must("pipeline", "stop", "copy")
	first.eventually("pipeline status copy", "stopped")
	first.must("backup", "create", file)

	second := freshWith(t, server.Options{NATSURL: external.URL()})
	second.must("backup", "restore", file)
	second.holds("topic info events", "WEIR_default+events+0 to WEIR_default+events+2 (incarnation 1)")
	publish(second, strings.Join(records[10:], "\n"))
	second.must("pipeline", "resume", "copy")
	second.eventually(read, records...)
	if got := strings.Fields(second.must(strings.Fields(read)...)); len(got) != len(records) {
		t.Errorf("the output has duplicates: %v", got)
	}

	const finding = "has no mapping for subject events.*"
	if out, _, _ := second.weir(nil, "doctor"); strings.Contains(out, "mapping") {
		t.Errorf("doctor reports a correct mapping:\n%s", out)
	}
	setMapping("events.*", "")
	if out, _, exit := second.weir(nil, "doctor"); exit == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), finding) {
		t.Errorf("doctor exits with %d and does not report %q:\n%s", exit, finding, out)
	}
}
