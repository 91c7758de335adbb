package server

import (
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/weirstream/weir/platform/store/blob/s3test"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/topics/embednats/natstest"
	"github.com/weirstream/weir/platform/topics/jetstream"
)

func TestAClusterUsesJetStreamBehindALeafNode(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	hub, leaf := natstest.HubAndLeaf(t)
	a := startWithStore(t, t.TempDir(), Options{
		Roles: []Role{RoleController}, NATSURL: leaf.ClientURL(), NATSDomain: "hub", NATSSyncsAlways: true, BlobURL: s3test.New(t).URL(s3test.Bucket, "x"),
	})
	startWithStore(t, t.TempDir(), Options{Roles: []Role{RoleWorker}, Join: []string{a.URL()}, WorkerID: "w1"})
	a.run(0, "topic create events --partitions 2 --layout records")
	a.apply("counts", countView, false)
	a.publish(`{"k":"a"}`, `{"k":"b"}`, `{"k":"a"}`)
	a.await("SELECT n FROM totals", "[[3]]")
	eventually(t, "the checkpoint log is used", func() bool {
		return a.controller().objects.tier.Available() && a.controller().objects.tier.Err() == nil
	})
	if out := a.run(0, "topic read events --from start --until-end"); strings.Count(out, `"k"`) != 3 {
		t.Errorf("topic read:\n%s", out)
	}
	if out := a.run(0, "topic info events"); !strings.Contains(out, "--js-domain hub") {
		t.Errorf("the example lacks the domain:\n%s", out)
	}
	a.run(0, "doctor")
	a.run(0, "pipeline delete counts")
	a.run(0, "topic delete events")
	if local, remote := leaf.GlobalAccount().JetStreamUsage(), hub.GlobalAccount().JetStreamUsage(); local.API.Total != 0 || remote.API.Total == 0 {
		t.Errorf("the leaf's own JetStream received %d requests, and the hub %d", local.API.Total, remote.API.Total)
	}
}

func TestATopicCannotShareItsSubjectsWithAnotherDomain(t *testing.T) {
	hub, leaf := natstest.HubAndLeaf(t)
	a, b := startWithStore(t, t.TempDir(), Options{NATSURL: hub.ClientURL()}), startWithStore(t, t.TempDir(), Options{NATSURL: leaf.ClientURL()})
	a.run(0, "topic create events")
	eventually(t, "the leaf forwards the topic's records", func() bool {
		return leaf.GlobalAccount().SubscriptionInterest(jetstream.Topic{Namespace: "default", Name: "events"}.Normalize().PartitionFilter(0))
	})
	if out := b.run(cli.ExitRefused, "topic create events"); !strings.Contains(out, `domain "hub"`) {
		t.Errorf("topic create:\n%s", out)
	}
	b.run(0, "topic create others")
}

func TestAnInvalidJetStreamDomainIsRejected(t *testing.T) {
	for want, o := range map[string]Options{"requires --nats": {NATSDomain: "hub"}, "invalid JetStream domain": {NATSDomain: "a.b", NATSURL: "nats://127.0.0.1:1"}} {
		o.DataDir, o.Listen = t.TempDir(), "127.0.0.1:0"
		if _, err := launch(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAShortDuplicateWindowWorksAndIsReported(t *testing.T) {
	nats := natstest.Listening(t, &server.Options{JetStreamLimits: server.JSLimitOpts{Duplicates: time.Minute}})
	a := startWithStore(t, t.TempDir(), Options{NATSURL: nats.ClientURL()})
	a.run(0, "topic create events --partitions 1")
	a.run(0, "topic set events --max-age 1h")
	a.apply("counts", countView, false)
	a.publish(`{"k":"a"}`)
	a.await("SELECT n FROM totals", "[[1]]")
	if out := a.run(0, "doctor"); !strings.Contains(out, "the duplicate window is only 1m0s") {
		t.Errorf("doctor does not report the limit:\n%s", out)
	}
}
