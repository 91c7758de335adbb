package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/embednats"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func embeddedService(t *testing.T) (*Service, *embednats.Server) {
	t.Helper()
	server, err := embednats.Start(t.Context(), embednats.Options{DataDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	conn, err := server.Connect(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return serviceOn(t, conn), server
}

// shardedService returns a service with a topic t of five partitions in three streams, and the values that a plain
// client has published to it.
func shardedService(t *testing.T) (*Service, []string) {
	t.Helper()
	s, server := embeddedService(t)
	s.options.SetMapping, s.options.NATSURL = server.SetMapping, "nats://localhost"
	if _, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "t", Partitions: 5, Streams: 3, Layout: weirv1.Layout_LAYOUT_RECORDS}); err != nil {
		t.Fatal(err)
	}
	var values []string
	for i := range 30 {
		values = append(values, fmt.Sprintf("%02d", i))
		if _, err := s.Conn().Request(fmt.Sprint("t.k", i), []byte(values[i]), time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	return s, values
}

func TestACursorResumesATopicWithSeveralStreams(t *testing.T) {
	s, want := shardedService(t)
	var got []string
	for cursor, more := "start", true; more; {
		page := 0
		err := s.Tail(t.Context(), TailRequest{Topic: "t", From: cursor, Opened: func(string) error { return nil }, Each: func(f jetstream.Found, next string) error {
			got, cursor = append(got, string(f.Value)), next
			if page++; page == 7 {
				return errStop
			}
			return nil
		}})
		if more = errors.Is(err, errStop); !more && err != nil {
			t.Fatal(err)
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if err := s.Tail(t.Context(), TailRequest{Topic: "t", From: "3"}); !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("Tail from a sequence number returned %v", err)
	}
	err := s.Read(t.Context(), &weirv1.ReadRequest{Topic: "t", From: &weirv1.ReadRequest_Sequence{Sequence: 3}}, nil)
	if !errors.Is(err, catalog.ErrInvalid) {
		t.Errorf("Read from a sequence number returned %v", err)
	}
}

func TestSearchPagesThroughSeveralStreams(t *testing.T) {
	s, all := shardedService(t)
	for _, partitions := range [][]uint32{nil, {4}, {1, 2}} {
		var want []string
		for i, value := range all {
			if partitions == nil || slices.Contains(partitions, uint32(jetstream.Partition(fmt.Append(nil, "k", i), 5))) {
				want = append(want, value)
			}
		}
		for _, limit := range []uint32{1, 4, 100} {
			var got []string
			for r := (&weirv1.SearchRequest{Topic: "t", Partitions: partitions, Limit: limit}); ; {
				page, err := s.Search(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				for _, record := range page.GetRecords() {
					got = append(got, string(record.GetValue()))
				}
				if r.Before, r.BeforeRow = page.GetBefore(), page.GetBeforeRow(); r.Before == 0 {
					break
				}
			}
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("partitions %v, limit %d: got %v, want %v", partitions, limit, got, want)
			}
		}
	}
}

func TestLifecycleOfATopicWithSeveralStreams(t *testing.T) {
	s, _ := shardedService(t)
	ctx := t.Context()
	info := func() *weirv1.GetTopicResponse {
		r, err := s.Get(ctx, &weirv1.GetTopicRequest{Name: "t"})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	before := info()
	if before.GetMessages() != 30 || len(before.GetStreams()) != 3 || before.GetConsumeExamples()[2] != "nats sub --stream WEIR_default+t+2 --all --server nats://localhost" {
		t.Fatalf("unexpected description: %v", before)
	}

	topic, _ := s.Topic("", "t")
	if err := errors.Join(jetstream.Delete(ctx, s.Conn(), topic.Shards()[1]), s.Reconcile(ctx)); err != nil {
		t.Fatal(err)
	}
	if got, want := info().GetMessages(), 30-before.GetStreams()[1].GetMessages(); got != want {
		t.Errorf("%d messages after one stream was recreated, want %d", got, want)
	}

	tiny := uint64(5 * 150) // about two messages per partition
	if _, err := s.Update(ctx, &weirv1.UpdateTopicRequest{Name: "t", MaxBytes: &tiny}); err != nil {
		t.Fatal(err)
	}
	if streams := info().GetStreams(); streams[0].GetBytes() > 300 || streams[2].GetBytes() > 150 || streams[2].GetBytes() == 0 {
		t.Errorf("the streams do not share the limit: %v", streams)
	}

	if _, err := s.Delete(ctx, &weirv1.DeleteTopicRequest{Name: "t"}); err != nil {
		t.Fatal(err)
	}
	if _, err := jetstream.Stand(ctx, s.Conn(), topic); !errors.Is(err, jetstream.ErrNoTopic) {
		t.Errorf("streams remain: %v", err)
	}
	if err := jetstream.CheckMapping(ctx, s.Conn(), topic); !errors.Is(err, jetstream.ErrMapping) {
		t.Errorf("the mapping remains: %v", err)
	}
}

func TestAnExternalNATSRequiresTheMappingFirst(t *testing.T) {
	s, server := embeddedService(t)
	s.options.CheckMapping = func(_ context.Context, topic jetstream.Topic) error {
		return jetstream.CheckMapping(t.Context(), s.Conn(), topic)
	}
	request := &weirv1.CreateTopicRequest{Name: "t", Partitions: 4, Streams: 2}
	_, err := s.Create(t.Context(), request)
	const source, destination = "t.*", "weir.t.default.t.{{partition(4,1)}}.k.{{wildcard(1)}}"
	if hint, _ := problem.HintOf(err); !errors.Is(err, catalog.ErrInvalid) || !strings.Contains(hint, `mappings { "`+source+`": "`+destination+`" }`) {
		t.Fatalf("got %v with hint %q, want the mapping", err, hint)
	}
	if err := server.SetMapping(source, destination); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "t", Partitions: 3}); !errors.Is(err, jetstream.ErrMapping) {
		t.Errorf("a topic that the mapping would misroute returned %v", err)
	}
	if _, err := s.Create(t.Context(), request); err != nil {
		t.Error(err)
	}
}

func TestARetentionThatJetStreamWouldRejectIsNotStored(t *testing.T) {
	s, _ := embeddedService(t)
	if _, err := s.Create(t.Context(), &weirv1.CreateTopicRequest{Name: "t", Partitions: 1, MaxAgeMs: 5000}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Update(t.Context(), &weirv1.UpdateTopicRequest{Name: "t", MaxAgeMs: new(uint64(99))}); err == nil || !strings.Contains(err.Error(), "use at least 100") {
		t.Errorf("an age of 99 ms: %v", err)
	}
	if got, err := s.Get(t.Context(), &weirv1.GetTopicRequest{Name: "t"}); err != nil || got.GetTopic().GetMaxAgeMs() != 5000 {
		t.Errorf("the topic is %v: %v", got, err)
	}
}
