package server

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
)

func TestDoctorAndStatusReportKnownFaultsUntilAReplan(t *testing.T) {
	t.Parallel()
	e := startEditing(t, "orders")
	const script = editingSettings + `CREATE TABLE orders (id INT) WITH ('connector' = 'topic', 'topic' = 'orders');
CREATE MATERIALIZED VIEW v AS SELECT COUNT(*) AS n FROM orders;`
	const fault = "in plan version 2, dead letters can be duplicated"
	for _, c := range []struct {
		request *weirv1.ApplyPipelineRequest
		faulty  bool
	}{
		{&weirv1.ApplyPipelineRequest{File: script + "SET 'pipeline.plan-version' = '2';"}, true},
		{&weirv1.ApplyPipelineRequest{File: script}, true},
		{&weirv1.ApplyPipelineRequest{File: script, Replan: true}, false},
	} {
		if _, err := e.apply(c.request, nil); err != nil {
			t.Fatal(err)
		}
		status, err := e.pipelines.GetPipeline(e.ctx, connect.NewRequest(&weirv1.GetPipelineRequest{Name: "p"}))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(status.Msg.GetStatus().GetWarnings()); strings.Contains(got, fault) != c.faulty || strings.Contains(got, "--replan") != c.faulty {
			t.Errorf("faulty: %t; the status warns of %s", c.faulty, got)
		}
		report, err := weirv1connect.NewSystemServiceClient(http.DefaultClient, e.url).Doctor(e.ctx, connect.NewRequest(&weirv1.DoctorRequest{}))
		if err != nil {
			t.Fatal(err)
		}
		if got := report.Msg.String(); strings.Contains(got, "default/p: "+fault) != c.faulty {
			t.Errorf("faulty: %t; doctor reports %s", c.faulty, got)
		}
	}
}
