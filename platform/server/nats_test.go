package server

import (
	"strings"
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/topics/embednats"
)

func TestOnlyWorkersReceiveTheCredentialsOfAnExternalNATS(t *testing.T) {
	t.Parallel()
	log, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(log.Close)
	address := strings.TrimPrefix(log.URL(), "nats://")
	s, err := launch(t.Context(), Options{DataDir: t.TempDir(), Listen: "127.0.0.1:0", NATSURL: "nats://weir:s3cret@" + address})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	if _, err := s.controller().services.topics.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "flights"}); err != nil {
		t.Fatal(err)
	}
	topic, err := s.controller().services.topics.Get(t.Context(), &weirv1.GetTopicRequest{Name: "flights"})
	if err != nil {
		t.Fatal(err)
	}
	if line := topic.GetPublishExample(); !strings.Contains(line, "--server nats://"+address) || strings.Contains(topic.String(), "s3cret") {
		t.Errorf("a reader is told %s", topic)
	}
	if told := s.controller().aboutCluster().NATSURL; told != "nats://weir:s3cret@"+address {
		t.Errorf("a worker is told %s", told)
	}
}
