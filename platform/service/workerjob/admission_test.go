package workerjob

import (
	"errors"
	"strconv"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestAdmissionLimitsRunsPerPipelinePerNamespaceAndInTotal(t *testing.T) {
	var a Admission
	admit := func(namespace, uid string, want error) {
		t.Helper()
		if err := a.Admit(&catalog.Pipeline{Namespace: namespace, UID: uid}); !errors.Is(err, want) {
			t.Errorf("%s in %s: got %v, want %v", uid, namespace, err, want)
		}
	}
	admit("a", "p1", nil)
	admit("a", "p1", ErrPipelineBusy)
	admit("a", "p2", nil)
	admit("a", "p3", ErrTooManyRuns)
	for i := range MaxRunningTotal - 2 {
		admit(strconv.Itoa(i), strconv.Itoa(i), nil)
	}
	admit("b", "p4", ErrTooManyRuns)
	if a.Leave("p1"); a.Running("p1") || !a.Running("p2") {
		t.Error("only p1 must have ended")
	}
	admit("a", "p3", nil)
}
