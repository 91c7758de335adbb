package jetstream

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	nats_js "github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/topics/embednats/natstest"
)

// A replica that resumes after a pause reports that the stream ends at 5, although the archive ends at 10.
func TestTrimSkipsASequenceOnlyIfTheLeaderConfirmsTheEnd(t *testing.T) {
	for name, c := range map[string]struct {
		leader  string // that the outdated replica names
		current uint64 // the leader's last sequence
		want    uint64 // the argument of the purge
	}{
		"no leader":     {"", 5, 0},
		"former leader": {"n1", 11, 0},
		"rolled back":   {"n1", 5, 12},
	} {
		t.Run(name, func(t *testing.T) {
			s := natstest.Server(t, &server.Options{})
			nc, topic := natstest.Connect(t, s), Topic{Name: "t", Replicas: 3, Incarnation: 1}.Normalize()
			if err := s.GlobalAccount().AddMapping("$JS.API.STREAM.>", "mock.>"); err != nil {
				t.Fatal(err)
			}
			purges := make(chan uint64, 4)
			nc.Subscribe("mock.>", func(m *nats.Msg) {
				var request messageQuery
				var response any = apiError{}
				switch json.Unmarshal(m.Data, &request); m.Subject {
				case "mock.INFO." + topic.Stream:
					response = streamAnswer{Config: topic.config(), State: nats_js.StreamState{FirstSeq: 1, LastSeq: 5, Msgs: 5}, Cluster: &nats_js.ClusterInfo{Leader: c.leader}}
				case "mock.MSG.GET." + topic.Stream:
					if response = map[string]stored{"message": {Sequence: request.Sequence}}; request.Sequence > c.current {
						response = apiError{&nats_js.APIError{Code: 404}}
					}
				case "mock.PURGE." + topic.Stream:
					if request.Sequence > 1 {
						purges <- request.Sequence
					}
				}
				data, _ := json.Marshal(response)
				m.Respond(data)
			})
			err := topic.trim(t.Context(), nc, 11)
			close(purges)
			if got := <-purges; got != c.want || errors.Is(err, errNoLeader) != (c.want == 0) {
				t.Errorf("purged up to %d, want %d: %v", got, c.want, err)
			}
		})
	}
}

func TestAFailedCreationKeepsTheRecordsOfOtherShards(t *testing.T) {
	nc := serve(t)
	topic := create(t, nc, Topic{Name: "t", Partitions: 2, Streams: 2})
	shards, js := topic.Shards(), natsJS(t, nc)
	_, err := js.Publish(t.Context(), shards[0].root()+"0.r", nil)
	if err = errors.Join(err, js.DeleteStream(t.Context(), shards[1].Stream)); err == nil {
		_, err = js.CreateStream(t.Context(), nats_js.StreamConfig{Name: shards[1].Stream})
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := Create(t.Context(), nc, topic); !errors.Is(err, ErrTopicExists) {
		t.Fatal(err)
	}
	if last, err := End(t.Context(), nc, shards[0]); last != 1 {
		t.Errorf("the first stream ends at %d: %v", last, err)
	}
}
