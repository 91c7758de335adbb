package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/base/backoff"
)

// traits are what a topic says of the records that it takes, and where its partitions are.
type traits struct {
	largest int     // bytes of a batch; 0: not known
	keyed   bool    // it is compacted: without a key nothing is taken
	leaders []int32 // by partition
	id      [16]byte
}

// batchOverhead is at most what stands around a record's key, value and headers in a batch.
const batchOverhead = 128

// sizeOf is at most what a record takes in a batch of its own.
func sizeOf(r *kgo.Record) int {
	size := len(r.Key) + len(r.Value) + batchOverhead
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value) + 10
	}
	return size
}

// refuse says why no broker would take a record.
func (t *traits) refuse(r *kgo.Record) error {
	if t.keyed && r.Key == nil {
		return errors.New("the topic is compacted and requires a key in every record")
	}
	if size := sizeOf(r); t.largest > 0 && size > t.largest {
		return fmt.Errorf("the record is %d bytes long, but the topic's limit is %d: increase the topic's max.message.bytes", size, t.largest)
	}
	return nil
}

// standardLargest is what topics take unless somebody has said otherwise.
const standardLargest = 1048588

// look asks what a topic takes. Who has no right to know that gets the standard.
func (c *client) look(ctx context.Context, topic string) (*traits, error) {
	t := &traits{largest: standardLargest}
	err := c.ask(ctx, func(ctx context.Context) error {
		all, err := c.admin.ListTopics(ctx, topic)
		if err != nil {
			return err
		}
		found := all[topic]
		if found.Err != nil {
			return found.Err
		}
		t.id, t.leaders = found.ID, make([]int32, len(found.Partitions))
		for n, p := range found.Partitions {
			if int(n) >= len(t.leaders) || p.Leader < 0 {
				return kerr.LeaderNotAvailable
			}
			t.leaders[n] = p.Leader
		}
		configs, err := c.admin.DescribeTopicConfigs(ctx, topic)
		if err != nil {
			return err
		}
		config, err := configs.On(topic, nil)
		if err = errors.Join(err, config.Err); err != nil {
			if errors.Is(err, kerr.TopicAuthorizationFailed) {
				return nil
			}
			return err
		}
		for _, o := range config.Configs {
			switch value := o.MaybeValue(); o.Key {
			case "max.message.bytes":
				if n, err := strconv.Atoi(value); err == nil && n > 0 {
					t.largest = n
				}
			case "cleanup.policy":
				t.keyed = strings.Contains(value, "compact")
			}
		}
		return nil
	})
	return t, err
}

// topics are those that a sink writes to, as they were when somebody looked.
type topics struct {
	client *client

	mu    sync.Mutex
	known map[string]found
	// makesNone: until then brokers are known not to make topics by themselves.
	makesNone time.Time
}

type found struct {
	*traits
	why error // there is no such topic
	at  time.Time
}

const (
	freshFor  = time.Minute     // as long partitions may be new, or led by another broker, before anybody looks again
	absentFor = 5 * time.Second // as long a topic that is not there is not looked for again
	makeFor   = 3 * time.Second // as long a topic may take that a broker makes by itself
)

func (t *topics) last(name string) (found, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f, ok := t.known[name]
	return f, ok
}

func (t *topics) note(name string, f found) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known == nil {
		t.known = make(map[string]found)
	}
	f.at = time.Now()
	t.known[name] = f
}

// fresh gives what is known of a topic, if that is not old, or asks.
func (t *topics) fresh(ctx context.Context, name string) (*traits, error) {
	if f, ok := t.last(name); ok && f.traits != nil && time.Since(f.at) < freshFor {
		return f.traits, nil
	}
	now, err := t.client.look(ctx, name)
	if err != nil {
		return nil, err
	}
	t.note(name, found{traits: now})
	return now, nil
}

// stale has the next one who needs a topic look again.
func (t *topics) stale(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.known, name)
}

// named finds a topic that a record names. Where there is none, and brokers make none, why says so:
// that is the record's fault.
func (t *topics) named(ctx context.Context, name string) (of *traits, why, err error) {
	if f, ok := t.last(name); ok && (f.why == nil || time.Since(f.at) < absentFor) {
		return f.traits, f.why, nil
	}
	of, err = t.fresh(ctx, name)
	if errors.Is(err, kerr.UnknownTopicOrPartition) && time.Now().After(t.makesNone) {
		if of, err = t.make(ctx, name); errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.makesNone = time.Now().Add(freshFor)
		}
	}
	if errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.InvalidTopicException) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.note(name, found{why: err})
		return nil, err, nil
	}
	return of, nil, err
}

// make asks for a topic as Kafka's own producers do: brokers make it, if they are told to.
func (t *topics) make(ctx context.Context, name string) (of *traits, err error) {
	bounded, cancel := context.WithTimeout(ctx, makeFor)
	defer cancel()
	for {
		req := kmsg.NewPtrMetadataRequest()
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{topic}, true
		if _, err := req.RequestWith(bounded, t.client.Client); err != nil && bounded.Err() == nil {
			return nil, t.client.explain(err)
		}
		if of, err = t.fresh(ctx, name); !errors.Is(err, kerr.UnknownTopicOrPartition) || !backoff.Sleep(bounded, retryEvery) {
			return of, err
		}
	}
}
