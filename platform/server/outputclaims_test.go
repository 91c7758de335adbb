package server

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestOnlyOneClusterRunsAPipelineOnASharedNATS(t *testing.T) {
	t.Parallel()
	o := externalNATS(t)
	first, second := startWithStore(t, t.TempDir(), o), startWithStore(t, t.TempDir(), o)
	const copies = "CREATE TABLE copies (k STRING) WITH ('connector' = 'topic', 'topic' = 'copies', 'format' = 'json'); INSERT INTO copies SELECT k FROM events;"
	awaitRejection := func(a *application) {
		t.Helper()
		if p := a.awaitJob("copy", catalog.JobFailed); !strings.Contains(p.Job.Error.Text, "another cluster") {
			t.Fatalf("the pipeline has failed with %q", p.Job.Error.Text)
		}
	}
	for _, a := range []*application{first, second} {
		a.run(0, "topic create events")
		a.run(0, "topic create copies")
	}
	first.publish(`{"k":"a"}`)
	first.apply("copy", copies, false)
	first.await("SELECT COUNT(*) FROM copies", "[[1]]")
	second.apply("copy", copies, false)
	awaitRejection(second)
	second.apply("counts", countView, false) // views and other names are independent
	first.apply("counts", countView, false)
	first.publish(`{"k":"b"}`)
	for _, a := range []*application{first, second} {
		a.await("SELECT n FROM totals", "[[2]]")
	}
	first.await("SELECT k FROM copies ORDER BY k", `[["a"],["b"]]`)

	first.stop() // its pipeline remains started
	second.run(0, "pipeline resume copy")
	second.await("SELECT COUNT(*) FROM copies", "[[4]]")
	first = startWithStore(t, first.dir, o)
	first.publish(`{"k":"c"}`)
	awaitRejection(first)

	second.run(0, "pipeline stop copy")
	first.run(0, "pipeline resume copy")
	first.awaitJob("copy", catalog.JobRunning)
}
