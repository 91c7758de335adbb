package server

import (
	"fmt"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestAPipelineReadsAnUndeclaredTopic(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "web-sales")
	script := editingSettings + "CREATE MATERIALIZED VIEW v AS SELECT JSON_VALUE(shop, '$.city') AS city, MAX(code) AS code, SUM(n) AS n FROM `web-sales` GROUP BY JSON_VALUE(shop, '$.city');"
	if _, err := e.apply(&weirv1.ApplyPipelineRequest{File: script}, nil); !strings.Contains(fmt.Sprint(err), "no records yet") {
		t.Fatalf("an empty topic: got %v", err)
	}
	e.publish("web-sales", 0, `{"shop":{"city":"Oslo"},"n":2,"code":7,"":1,%q:1}`, "a` INT);\n--'")
	e.publish("web-sales", 0, `{"n":3,"shop":{"city":"Oslo"},"code":"5x"}`)
	first := e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	if !strings.Contains(first.String(), "(shop STRING, n BIGINT, code STRING, ") {
		t.Errorf("the response does not show the columns: %v", first)
	}
	e.until("SELECT * FROM v", []string{`["Oslo","7",5]`})

	e.publish("web-sales", 0, `{"shop":{"city":"Oslo"},"n":1.5}`)
	e.untilDeadLetters(1)
	again := e.mustApply(&weirv1.ApplyPipelineRequest{File: script}, nil)
	if got, want := again.GetPipeline().GetRevision(), first.GetPipeline().GetRevision(); got != want {
		t.Errorf("a different sample changed the revision from %d to %d", want, got)
	}
}
