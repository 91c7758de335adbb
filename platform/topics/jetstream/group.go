package jetstream

import (
	"encoding/hex"
	"encoding/json"
	"fmt"

	"github.com/nats-io/nats.go"
)

// groupPrefix starts the subjects on which the tasks of a source exchange their counts. No topic has such a subject.
const groupPrefix = "_weir.taken."

// taken is a task's report about one partition.
type taken struct {
	Partition int    `json:"partition"`
	Since     uint64 `json:"since"`
	Messages  uint64 `json:"messages"`
	End       uint64 `json:"end"`
	Sound     bool   `json:"sound,omitempty"`
	Begin     uint64 `json:"begin,omitempty"`
	Taken     uint64 `json:"taken,omitempty"`
	Told      uint64 `json:"told,omitempty"`
	Past      []byte `json:"past,omitempty"` // older versions omit it
}

// Join implements connector.SourceHooks.Join. With the counts of the other tasks, lost records are
// detected even if each task reads only some partitions.
func (s *Source) Join(group string) error {
	for i, shard := range s.shards {
		if err := shard.Join(shardName(group, i)); err != nil {
			return err
		}
	}
	if s.tally == nil {
		return nil
	}
	subject := groupPrefix + hex.EncodeToString([]byte(group))
	sub, err := s.nc.Subscribe(subject, func(m *nats.Msg) {
		var t taken
		if json.Unmarshal(m.Data, &t) == nil {
			s.tally.hear(t)
		}
	})
	if err != nil {
		return fmt.Errorf("cannot register a reader for topic %s: %w", s.cfg.Topic.Name, err)
	}
	s.group, s.others = subject, sub
	return nil
}

// fanoutGroup identifies the sources that can share a fanout: the tasks of one operator.
func (s *Source) fanoutGroup() any {
	if s.group == "" {
		return s
	}
	return s.group
}

// tell publishes the count of a partition. If the message is lost, the next check sends it again.
func (s *Source) tell(partition int) {
	if s.others == nil {
		return
	}
	if data, err := json.Marshal(s.tally.say(partition)); err == nil {
		_ = s.nc.Publish(s.group, data)
	}
}

func (s *Source) leave() {
	for _, shard := range s.shards {
		shard.leave()
	}
	if s.others != nil {
		_ = s.others.Unsubscribe() // fails only if the connection is closed, which does the same
	}
}

func (t *tally) say(partition int) taken {
	t.mu.Lock()
	defer t.mu.Unlock()
	l := t.lane(partition)
	return taken{
		Partition: partition, Since: l.count.Since, Messages: l.count.Messages, End: l.end, Sound: l.sound,
		Begin: l.begin, Taken: l.taken, Told: l.told, Past: l.past.encode(l.taken),
	}
}

// hear merges another task's report about its partition.
func (t *tally) hear(h taken) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h.Partition < 0 || h.Partition/t.stride >= len(t.lanes) || t.lane(h.Partition).own {
		return
	}
	l := t.lane(h.Partition)
	*l = lane{open: true, sound: h.Sound, end: h.End, count: count{Since: h.Since, Messages: h.Messages}, begin: h.Begin, taken: h.Taken, told: h.Told}
	if !l.past.decode(h.Past, l.taken) {
		l.begin = unsure
	}
}
