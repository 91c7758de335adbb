package remote

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/allowlist"
	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	functionendpoint "github.com/weirstream/weir/platform/connectors/shared/statefun/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/record/connector"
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

// denyHosts restarts the operator in a namespace that can access no host. The secret "host" contains the server's address.
func (r *rig) denyHosts(c Config, address string) {
	limits, err := allowlist.Parse("team", allowlist.None, "")
	if err != nil {
		r.t.Fatal(err)
	}
	r.deps.Endpoints = func(context.Context) endpoint.Env {
		return endpoint.Env{Dial: limits.Dial, Secret: func(string, string) (string, error) { return address, nil }}
	}
	r.restart(c)
}

func TestADeniedHostFailsTheTaskAndKeepsItsMessages(t *testing.T) {
	for _, kind := range []string{"url", "named", "secret"} {
		for _, grpc := range []bool{false, true} {
			var seen []int
			allowed := serve(t, counter(0, &seen))
			address := strings.TrimPrefix(allowed.Endpoint.URL, "http://")
			denied, shown := allowed, address
			denied.Endpoint.GRPC, denied.Endpoint.CallTimeoutMs = grpc, 20_000
			if kind != "url" {
				named := endpoint.Config{URL: allowed.Endpoint.URL}
				if kind == "secret" {
					named.URL, shown = "http://${secret:team/host}", "[redacted]"
				}
				denied.Endpoint.URL, denied.Endpoint.Named = "", &functionendpoint.Named{Name: "shop", Config: named}
			}
			r := newRig(t, allowed)
			r.denyHosts(denied, address)
			r.deliver("a/b", "x")
			r.checkpoint()
			err := r.await()
			if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "--hosts '"+shown) {
				t.Fatalf("%s, gRPC %t: got %v", kind, grpc, err)
			}
			if kind == "secret" && strings.Contains(err.Error(), address) {
				t.Errorf("the error contains the secret: %v", err)
			}
			r.deps = udf.Deps{}
			r.restart(allowed)
			r.send("a/b", "x")
			if len(seen) == 0 || slices.Max(seen) != 2 {
				t.Errorf("%s, gRPC %t: the function counted %v of 2 messages", kind, grpc, seen)
			}
		}
	}
}

func TestADeniedHostThatAMessageSelectsQuarantinesOnlyItsAddress(t *testing.T) {
	config := serve(t, func(http.ResponseWriter, call) { t.Error("the function was called") })
	config.Endpoint.URL = strings.Replace(config.Endpoint.URL, "127.0.0.1", functionendpoint.NamePlaceholder, 1)
	r := newRig(t, config)
	r.denyHosts(config, "")
	r.send("a/localhost", "x")
	if p := r.meter.Problem.Load(); r.meter.Quarantined.Load() != 1 || !strings.Contains(p.Text, "weir namespace limit team --hosts") {
		t.Errorf("%d addresses are quarantined: %+v", r.meter.Quarantined.Load(), p)
	}
}
