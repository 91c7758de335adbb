package rpc_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// numbers returns the revision numbers, newest first.
func (w *world) revisions(t *testing.T) (numbers []uint64, list []*weirv1.PipelineRevision) {
	t.Helper()
	list = call(t, w.pipeline.ListRevisions, &weirv1.ListRevisionsRequest{Name: "sums"}).GetRevisions()
	for _, r := range list {
		numbers = append(numbers, r.GetRevision())
	}
	return numbers, list
}

func TestRevisionsRecordTheirChangesAndRollBackWithTheirModules(t *testing.T) {
	w := registered(t)
	w.stopped(t, w.ran(t, "sums"))
	first := call(t, w.pipeline.GetPipeline, &weirv1.GetPipelineRequest{Name: "sums"}).GetStatus().GetPipeline().GetModules()[0]
	wasm, err := os.ReadFile("../../../sdk/c/bench/count_sum.wasm")
	must(t, err)
	call(t, w.module.PushModule, &weirv1.PushModuleRequest{Name: "count_sum", Wasm: wasm, Assets: []*weirv1.Asset{{Name: "new", Data: []byte("x")}}})
	slower := sums + "checkpoint: {interval: 5s}\n"
	call(t, w.pipeline.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: slower})
	second := call(t, w.pipeline.GetPipeline, &weirv1.GetPipelineRequest{Name: "sums"}).GetStatus().GetPipeline().GetModules()[0]
	numbers, list := w.revisions(t)
	if !slices.Equal(numbers, []uint64{2, 1}) || !list[0].GetCurrent() || list[1].GetCurrent() || list[0].GetApplied() == nil || len(list[1].GetChanges()) != 0 {
		t.Fatalf("revisions %v", list)
	}
	if text := strings.Join(list[0].GetChanges(), "\n"); !strings.Contains(text, "+ checkpoint: {interval: 5s}\n~ module count_sum: changed from ") {
		t.Errorf("the second one changed %s", text)
	}
	if one := call(t, w.pipeline.ListRevisions, &weirv1.ListRevisionsRequest{Name: "sums", Revision: 1}).GetRevisions(); len(one) != 1 || one[0].GetFile() != sums {
		t.Errorf("the first one alone: %v", one)
	}

	text, _ := refused(t, connect.CodeFailedPrecondition, w.module.DeleteModule, &weirv1.DeleteModuleRequest{Name: "count_sum"})
	if !strings.Contains(text, "revision 1 of pipeline sums uses version") {
		t.Errorf("deleting what it used: %s", text)
	}
	back := call(t, w.pipeline.RollbackPipeline, &weirv1.RollbackPipelineRequest{Name: "sums"})
	now := call(t, w.pipeline.GetPipeline, &weirv1.GetPipelineRequest{Name: "sums"})
	if back.GetRevision() != 1 || back.GetPipeline().GetRevision() != 3 || now.GetFile() != sums || now.GetStatus().GetPipeline().GetModules()[0] != first {
		t.Fatalf("back is %v, now it is %v", back, now)
	}
	if _, list := w.revisions(t); list[0].GetRollbackTo() != 1 {
		t.Errorf("after going back: %v", list[0])
	}
	if same := call(t, w.pipeline.RollbackPipeline, &weirv1.RollbackPipelineRequest{Name: "sums", Revision: 1}); !same.GetUnchanged() || same.GetPipeline().GetRevision() != 3 {
		t.Errorf("back to what it is: %v", same)
	}
	if twice := call(t, w.pipeline.RollbackPipeline, &weirv1.RollbackPipelineRequest{Name: "sums"}); twice.GetRevision() != 2 || twice.GetPipeline().GetModules()[0] != second {
		t.Errorf("back again leads to revision %d with %v, want %s", twice.GetRevision(), twice.GetPipeline().GetModules(), second)
	}

	for i := range catalog.MaxRevisions {
		call(t, w.pipeline.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: sums + fmt.Sprintf("checkpoint: {interval: %ds}\n", i+7)})
	}
	if numbers, _ := w.revisions(t); !slices.Equal(numbers, []uint64{9, 8, 7, 6, 1}) { // the last checkpoint belongs to revision 1
		t.Errorf("kept are %v", numbers)
	}
	refused(t, connect.CodeNotFound, w.pipeline.RollbackPipeline, &weirv1.RollbackPipelineRequest{Name: "sums", Revision: 2})
}

func TestRollbackDoesNotDropStateSilently(t *testing.T) {
	w := registered(t)
	w.stopped(t, w.ran(t, "sums"))
	renamed := strings.ReplaceAll(strings.ReplaceAll(sums, "  total:", "  add:"), "input: total", "input: add")
	call(t, w.pipeline.ApplyPipeline, &weirv1.ApplyPipelineRequest{File: renamed, AllowDroppedState: true})
	refused(t, connect.CodeFailedPrecondition, w.pipeline.RollbackPipeline, &weirv1.RollbackPipelineRequest{Name: "sums"})
	if back := call(t, w.pipeline.RollbackPipeline, &weirv1.RollbackPipelineRequest{Name: "sums", AllowDroppedState: true}); back.GetPipeline().GetRevision() != 3 {
		t.Errorf("back is %v", back)
	}
}
