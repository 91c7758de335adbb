package rpc_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestDiffAndValidateUseLocalModulesWithoutStoringThem(t *testing.T) {
	w := registered(t)
	pushed := call(t, w.module.GetModule, &weirv1.GetModuleRequest{Name: "count_sum"})
	local := func(name, manifest string) []*weirv1.LocalModule {
		return []*weirv1.LocalModule{{Name: name, Digest: strings.Repeat("ab", 32), ManifestJson: manifest}}
	}
	retyped := strings.Replace(pushed.GetManifestJson(), "1:count:int64", "1:count:utf8", 1)
	d := call(t, w.pipeline.DiffPipeline, &weirv1.DiffPipelineRequest{File: sums, LocalModules: local("count_sum", retyped)})
	if got := fmt.Sprint(kinds(d)); got != "[numbers/positions KEPT total/total INCOMPATIBLE]" || len(d.GetGraph()) == 0 {
		t.Errorf("with a retyped state: %s, graph %q", got, d.GetGraph())
	}
	if d := call(t, w.pipeline.DiffPipeline, &weirv1.DiffPipelineRequest{File: sums}); len(d.GetGraph()) != 0 {
		t.Errorf("the local module outlived its request: %q", d.GetGraph())
	}

	file := strings.Replace(sums, "count_sum.wasm", "unpushed.wasm", 1)
	v := call(t, w.pipeline.ValidatePipeline, &weirv1.ValidatePipelineRequest{File: file, LocalModules: local("unpushed", retyped)})
	if len(v.GetProblems()) != 0 {
		t.Errorf("a module that was never pushed: %v", v.GetProblems())
	}
	refused(t, connect.CodeNotFound, w.module.GetModule, &weirv1.GetModuleRequest{Name: "unpushed"})
	refused(t, connect.CodeInvalidArgument, w.pipeline.DiffPipeline, &weirv1.DiffPipelineRequest{File: sums, LocalModules: local("count_sum", "{")})
}

func TestApplyUsesTheModuleVersionThatItsClientPushed(t *testing.T) {
	w := registered(t)
	wasm, err := os.ReadFile("../../../sdk/c/bench/count_sum.wasm")
	must(t, err)
	push := func(client string) string {
		request := &weirv1.PushModuleRequest{Name: "count_sum", Wasm: wasm, Assets: []*weirv1.Asset{{Name: client, Data: []byte("x")}}}
		return call(t, w.module.PushModule, request).GetModule().GetDigest()
	}
	own := push("first")
	push("second")
	applied := call(t, w.pipeline.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: sums, ModuleVersions: map[string]string{"count_sum": own}})
	if got := applied.GetPipeline().GetModules(); len(got) != 1 || got[0] != "count_sum@"+own {
		t.Errorf("the pipeline uses %v, want %s", got, own)
	}
}
