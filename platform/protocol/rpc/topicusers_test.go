package rpc_test

import (
	"testing"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/store/objects"
)

func TestAnUnreadableJobGraphAffectsNoOtherNamespace(t *testing.T) {
	w := registered(t)
	for p := range w.node.View().Pipelines("") {
		must(t, w.blobs.Delete(t.Context(), objects.Graph(p.Current.Graph)))
	}
	restarted := pipelines.New(w.pipelines.Options)
	if _, err := restarted.Users(t.Context(), "default", "numbers"); err == nil {
		t.Error("the users of a topic were listed without the graph of its reader")
	}
	if users, err := restarted.Users(t.Context(), "team", "numbers"); err != nil || len(users.Readers) > 0 {
		t.Errorf("a topic in another namespace has the readers %v: %v", users.Readers, err)
	}
}
