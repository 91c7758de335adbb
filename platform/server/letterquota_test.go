package server

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestAPipelineFailsAtTheQuotaOfItsDeadLetters(t *testing.T) {
	t.Parallel()
	a := startWithStore(t, t.TempDir(), Options{letterQuota: 1})
	a.run(0, "topic create events")
	a.apply("ids", "CREATE MATERIALIZED VIEW total AS SELECT SUM(id) AS n FROM events", false)
	eventually(t, "the job fails", func() bool {
		a.publish(`{"id":"invalid"}`)
		return a.job("ids").State == catalog.JobFailed
	})
	if text := a.job("ids").Error.Text; !strings.Contains(text, "ids-dead-letters has reached its quota") {
		t.Errorf("the job has failed with %q", text)
	}
	a.run(0, "topic set ids-dead-letters --max-age 30d")
	if err := a.controller().exec.checkLetterQuota(a.ctx, []byte(`{"options":{"topic":"default/ids-dead-letters"}}`)); err != nil {
		t.Errorf("with a retention: %v", err)
	}
	a.run(0, "pipeline resume ids")
	a.publish(`{"id":7}`)
	a.await("SELECT n FROM total", "[[7]]")
}
