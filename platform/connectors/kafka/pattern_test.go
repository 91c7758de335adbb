package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/record/connector"
)

func patternSourceOf(t *testing.T, pattern, start string, restored ...string) *patternSource {
	t.Helper()
	option := "topic-pattern"
	if strings.Contains(pattern, topicListSeparator) {
		option = "topic"
	}
	v, err := sourceSpec.Read(marshal(t, sourceSpec.Options(map[string]string{
		"brokers": kafkatest.Shared(t).Address, option: pattern, "scan.startup.mode": start, "scan.topic-partition-discovery.interval": "20 ms",
	})))
	if err != nil {
		t.Fatal(err)
	}
	s, err := openSource(t.Context(), testEnv, v, rowSchema)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	connector.SourceHooksOf(s).Assigner.Restore(restored)
	return s.(*patternSource)
}

func TestATopicPatternReadsEachRecordOnceAcrossRestarts(t *testing.T) {
	prefix, producer := fmt.Sprint("pattern-", time.Now().UnixNano(), "-"), tool(t)
	create := func(name string, from int) {
		if err := kafkatest.Shared(t).Make(t.Context(), prefix+name, 1); err != nil {
			t.Fatal(err)
		}
		produce(t, producer, prefix+name, 1, from, 3)
	}
	at := map[string]connector.Position{}
	open := func(s *patternSource, name string) connector.Reader {
		t.Helper()
		r, err := s.Open(t.Context(), connector.Split{ID: prefix + name + "/0"}, at[name])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		return r
	}
	expect := func(r connector.Reader, name string, from int) {
		t.Helper()
		same(t, name, take(t, r, 3), upTo(from, from+3, 1))
		at[name] = r.Position()
	}
	listed := func(splits []connector.Split, err error) (names []string) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range splits {
			names = append(names, strings.TrimPrefix(s.ID, prefix))
		}
		return names
	}
	pattern := prefix + "[a-z]"
	if _, err := patternSourceOf(t, pattern, "latest-offset").Splits(t.Context()); !errors.Is(err, connector.ErrPermanent) {
		t.Errorf("starting at the end of no topic: %v", err)
	}

	create("m", 0)
	create("mm", 0) // only a part of its name matches
	s := patternSourceOf(t, pattern, "latest-offset")
	listed(s.Splits(t.Context()))
	r := open(s, "m")
	produce(t, producer, prefix+"m", 1, 10, 3)
	expect(r, "m", 10)
	create("c", 20)
	if got := listed(s.Discover(t.Context())); !slices.Equal(got, []string{"m/0", "c/0"}) {
		t.Fatalf("discovered %v", got)
	}
	expect(open(s, "c"), "c", 20)

	// While the pipeline is down, one topic is created, one grows and one is deleted.
	create("a", 30)
	produce(t, producer, prefix+"m", 1, 40, 3)
	admin := kadm.NewClient(producer)
	if _, err := admin.DeleteTopic(t.Context(), prefix+"c"); err != nil {
		t.Fatal(err)
	}
	for slices.Contains(listed(patternSourceOf(t, pattern, "earliest").Splits(t.Context())), "c/0") {
		time.Sleep(10 * time.Millisecond)
	}
	s = patternSourceOf(t, pattern, "latest-offset", prefix+"c/0", prefix+"m/0", "no-longer-matches/0")
	if got := listed(s.Splits(t.Context())); !slices.Equal(got, []string{"c/0", "m/0", "a/0"}) {
		t.Fatalf("listed %v after the restart", got)
	}
	expect(open(s, "a"), "a", 30)
	expect(open(s, "m"), "m", 40)
	if _, err := s.Open(t.Context(), connector.Split{ID: prefix + "c/0"}, at["c"]); !errors.As(err, new(*connector.DataLost)) {
		t.Fatalf("a deleted topic: %v", err)
	}
	s.cfg.OnDataLost = connector.SkipLoss // the source of the topic keeps its policy
	deleted := open(s, "c")
	if f, err := deleted.Next(t.Context()); err != nil || !f.Drained || f.Warning == "" || string(f.After) != string(at["c"]) {
		t.Fatalf("a deleted topic: %+v, %v", f, err)
	}
	if err := kafkatest.Shared(t).Make(t.Context(), prefix+"c", 1); err != nil {
		t.Fatal(err)
	}
	if _, err := deleted.Next(t.Context()); !errors.As(err, new(*connector.DataLost)) {
		t.Errorf("a recreated topic: %v", err)
	}
}

func TestATopicListReadsOnlyTheListedTopics(t *testing.T) {
	prefix := fmt.Sprint("list-", time.Now().UnixNano())
	a, b, similar := prefix+".a", prefix+".b", prefix+"-a"
	for _, topic := range []string{a, b, similar} {
		if err := kafkatest.Shared(t).Make(t.Context(), topic, 1); err != nil {
			t.Fatal(err)
		}
	}
	produce(t, tool(t), b, 1, 0, 3)
	s := patternSourceOf(t, a+"; "+b, "earliest")
	splits, err := s.Splits(t.Context())
	if err != nil || !slices.Equal(splits, []connector.Split{{ID: a + "/0"}, {ID: b + "/0"}}) {
		t.Fatalf("listed %v: %v", splits, err)
	}
	if s.Excludes(a+"/0") || !s.Excludes(similar+"/0") {
		t.Error("the source excludes the wrong topics")
	}
	r, err := s.Open(t.Context(), splits[1], nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	same(t, b, take(t, r, 3), upTo(0, 3, 1))

	missing := prefix + ".missing"
	if _, err := patternSourceOf(t, a+";"+missing, "earliest").Splits(t.Context()); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("a topic that has never existed: %v", err)
	}
	if _, err := patternSourceOf(t, a+";"+missing, "earliest", missing+"/0").Splits(t.Context()); err != nil {
		t.Errorf("a deleted topic: %v", err)
	}
}
