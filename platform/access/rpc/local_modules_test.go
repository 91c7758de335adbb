package rpc_test

import (
	"fmt"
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
