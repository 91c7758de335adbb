package kafka

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestAnUpsertSinkStopsAtAddedPartitions(t *testing.T) {
	for _, guarantee := range []connector.Guarantee{connector.ExactlyOnce, connector.AtLeastOnce} {
		name := topic(t, 1)
		s := sinkOf(t, SinkConfig{Topic: name, NewKey: byText, Mode: connector.Upsert, Guarantee: guarantee})
		w, err := s.Open(t.Context(), connector.WriterID{Pipeline: name, Sink: "sink"})
		table := connector.WriterHooksOf(w)
		if err != nil || table.TableID == nil {
			t.Fatalf("opened %T: %v", w, err)
		}
		first := table.TableID()
		if _, err := kadm.NewClient(tool(t)).UpdatePartitions(t.Context(), 3, name); err != nil {
			t.Fatal(err)
		}
		for checkpoint, deadline := uint64(1), time.Now().Add(time.Minute); table.TableID() == first && time.Now().Before(deadline); checkpoint++ {
			if direct, ok := w.(*directWriter); ok {
				direct.client.ForceMetadataRefresh()
			}
			write(t, w, 0, 20)
			txn, err := w.Prepare(t.Context(), checkpoint)
			s.topics.stale(name)
			if err := errors.Join(err, s.Publish(t.Context(), txn)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		if _, err := table.CheckReplacement(first); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), "from 1 to 3") {
			t.Errorf("%s: got %v", guarantee, err)
		}
		_, moved := table.CheckReplacement("other:1")
		s.cfg.UnorderedKeys = true
		_, allowed := newKeyPlacement(&s.cfg, &traits{}).CheckReplacement(first)
		if err := errors.Join(moved, allowed, w.Close()); err != nil {
			t.Errorf("%s: after a change of topic, or with unordered_keys: %v", guarantee, err)
		}
	}
}

func TestAMirroredTableStopsAtAddedPartitions(t *testing.T) {
	name := topic(t, 1)
	s := sinkOf(t, SinkConfig{Topic: name})
	describe := func() *traits {
		s.topics.stale(name)
		of, err := (&mirrorSink{Sink: s}).ensureTopic(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		return of
	}
	to := &mirrorTopic{table: "t", name: name, traits: describe()}
	id, m, restored := topicID(to.traits), new(mirrorSink), new(mirrorSink)
	err := m.Load([]byte(`{"t":{"id":"` + id + `"}}`)) // without a count
	_, updateErr := kadm.NewClient(tool(t)).UpdatePartitions(t.Context(), 3, name)
	if err := errors.Join(err, updateErr, m.checkTopic(to, id), restored.Load(m.Save())); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(time.Minute); len(to.traits.leaders) == 1 && time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		to.traits = describe()
	}
	restored.Resume("t", id) // a resync leaves the earlier records in their partitions
	if err := restored.checkTopic(to, id); err == nil || !strings.Contains(err.Error(), "from 1 to 3") {
		t.Errorf("got %v", err)
	}
	if restored.Resume("t", "another"); restored.PinPartitions("t", 3) != 3 {
		t.Error("a new topic has the count of the earlier one")
	}
}
