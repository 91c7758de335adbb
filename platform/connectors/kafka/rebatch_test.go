package kafka

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/weirstream/weir/platform/record/connector"
)

// golden returns a part with the first three samples, as written by the release that used that format version.
func golden(t testing.TB, name string) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestPartsAreWrittenAsBefore(t *testing.T) {
	p := partOf("", samples[:3])
	if got := p.seal(); !bytes.Equal(got, golden(t, "version2.part")) {
		t.Errorf("a part is %x: what checkpoints have needs a new version, a golden file of it, and a way to read this one", got)
	}
}

// Newer releases can publish the checkpoints of older ones.
func TestEveryCheckpointVersionIsPublished(t *testing.T) {
	for _, version := range []string{"version1.part", "version2.part"} {
		name := topic(t, 5)
		s := sinkOf(t, SinkConfig{Topic: name})
		id := connector.WriterID{Pipeline: name, Sink: "sink"}
		meta, err := s.publisher.prepare(t.Context(), id)
		noted, bad := json.Marshal(meta)
		if err := errors.Join(err, bad); err != nil {
			t.Fatal(err)
		}
		txn := connector.Transaction{Writer: id, Checkpoint: 1, Chunks: [][]byte{golden(t, version)}, Meta: noted}
		if err := errors.Join(s.Publish(t.Context(), txn), s.Publish(t.Context(), txn)); err != nil {
			t.Fatalf("%s: %v", version, err)
		}
		var got []*kgo.Record
		for reader := tool(t, kgo.ConsumeTopics(name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted())); len(got) < 3; {
			got = append(got, reader.PollFetches(t.Context()).Records()...)
		}
		if len(got) != 3 {
			t.Errorf("%s: %d records", version, len(got))
		}
		for _, want := range samples[:3] {
			for _, r := range got {
				if r.Timestamp.Equal(want.Timestamp) {
					alike(t, r, &want)
					if version == "version1.part" && want.Key != nil && int(r.Partition) != partitioner.ForTopic(name).Partition(&want, 5) {
						t.Errorf("%s: key %q is in partition %d", version, r.Key, r.Partition)
					}
				}
			}
		}
	}
}

// Any version 1 checkpoint is either read or rejected.
func FuzzFirstVersion(f *testing.F) {
	b := golden(f, "version1.part")
	f.Add(b)
	f.Add(b[:len(b)-1])
	f.Fuzz(func(t *testing.T, data []byte) {
		fit := fitting{of: &traits{largest: 100, leaders: make([]int32, 3)}}
		if err := fit.takeFirst(data); err != nil {
			return
		}
		for _, p := range fit.close() {
			if len(p.bytes) > 100+partHead {
				t.Errorf("a part has %d bytes", len(p.bytes))
			}
		}
	})
}
