package remote

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/allowlist"
	"github.com/weirstream/weir/platform/record/connector/endpoint"
)

func TestARemoteFunctionObeysTheHostsOfItsNamespace(t *testing.T) {
	config := serve(t, func(http.ResponseWriter, call) { t.Error("the function was called") })
	config.Endpoint.CallTimeoutMs = 1000
	limits, err := allowlist.Parse("team", allowlist.None, "")
	if err != nil {
		t.Fatal(err)
	}
	ctx := &operator.Context{Identity: operator.Identity{PipelineUID: "uid"}, Log: slog.New(slog.DiscardHandler), Meter: &operator.Meter{}}
	p, err := openPlace(ctx, Place{Endpoint: config.Endpoint}, udf.Deps{Endpoints: func(ctx context.Context) endpoint.Env {
		if uid := connector.CallerOf(ctx).PipelineUID; uid != "uid" {
			t.Errorf("the limits of pipeline %q were requested", uid)
		}
		return endpoint.Env{Dial: limits.Dial}
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	if _, err := p.endpoint.Call(t.Context(), "a/b", "", nil); err == nil || !strings.Contains(err.Error(), "--hosts limit") {
		t.Errorf("the call returned %v", err)
	}
}
