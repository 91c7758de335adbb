package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestAServerDoesNotReplaceMissingStreamsUntilTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run := func(topic string) error {
		s, err := launch(t.Context(), Options{DataDir: dir, Listen: "127.0.0.1:0"})
		if err != nil {
			return err
		}
		if topic != "" {
			if _, err := s.controller().services.topics.Create(t.Context(), &weirv1.CreateTopicRequest{Name: topic}); err != nil {
				t.Error(err)
			}
		}
		return s.Close()
	}
	for _, topic := range []string{"", "orders"} { // without topics, nothing is lost
		if err := run(topic); err != nil {
			t.Fatal(err)
		}
		os.RemoveAll(filepath.Join(dir, "nats"))
	}
	for _, dryRun := range []bool{true, false} {
		if err := run(""); err == nil || !strings.Contains(err.Error(), "streams is missing, but the catalog contains topics, such as default/orders") {
			t.Fatalf("the server starts with %v", err)
		}
		if repaired, err := RepairStreams(dir, dryRun); err != nil || len(repaired) != 1 {
			t.Fatalf("repaired %v: %v", repaired, err)
		}
	}
	if err := run(""); err != nil {
		t.Error(err)
	}
}
