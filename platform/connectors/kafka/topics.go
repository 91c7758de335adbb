package kafka

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/weirstream/weir/platform/base/backoff"
)

// traits describe the records that a topic accepts, and its partition leaders.
type traits struct {
	largest int  // maximum batch size in bytes; 0 if unknown
	keyed   bool // the topic is compacted and rejects records without a key
	// maxAge and maxLead are how far a timestamp may be in the past and in the future, in milliseconds. Nil means unlimited.
	maxAge, maxLead *int64
	leaders         []int32 // by partition
	id              [16]byte
}

// batchOverhead is the most that a batch adds to a record's key, value and headers.
const batchOverhead = 128

// sizeOf returns an upper bound on the size of a batch that contains only r.
func sizeOf(r *kgo.Record) int {
	size := len(r.Key) + len(r.Value) + batchOverhead
	for _, h := range r.Headers {
		size += len(h.Key) + len(h.Value) + 10
	}
	return size
}

// refuse returns the reason why any broker would reject a record, or nil.
func (t *traits) refuse(r *kgo.Record) error {
	if t.keyed && r.Key == nil {
		return errors.New("the topic is compacted and requires a key in every record")
	}
	if size := sizeOf(r); t.largest > 0 && size > t.largest {
		return fmt.Errorf("the record is %d bytes long, but the topic's limit is %d: increase the topic's max.message.bytes", size, t.largest)
	}
	if t.maxAge == nil && t.maxLead == nil {
		return nil
	}
	switch age := time.Now().UnixMilli() - r.Timestamp.UnixMilli(); {
	case t.maxAge != nil && age > *t.maxAge:
		return fmt.Errorf("the record's timestamp is more than %d ms in the past: increase the topic's message.timestamp.before.max.ms", *t.maxAge)
	case t.maxLead != nil && -age > *t.maxLead:
		return fmt.Errorf("the record's timestamp is more than %d ms in the future: increase the topic's message.timestamp.after.max.ms", *t.maxLead)
	}
	return nil
}

// setTimestampLimits applies a topic's configuration. Before Kafka 3.6, one setting covers both directions.
func (t *traits) setTimestampLimits(configs []kadm.Config) {
	values := map[string]string{}
	for _, c := range configs {
		values[strings.TrimPrefix(c.Key, "message.timestamp.")] = c.MaybeValue()
	}
	limit := func(names ...string) *int64 {
		for _, name := range names {
			if n, err := strconv.ParseInt(values[name], 10, 64); err == nil && n < math.MaxInt64 && values["type"] != "LogAppendTime" {
				return &n
			}
		}
		return nil
	}
	t.maxAge, t.maxLead = limit("before.max.ms", "difference.max.ms"), limit("after.max.ms", "difference.max.ms")
}

// standardLead is Kafka's default limit on timestamps in the future.
const standardLead = time.Hour

// standardLargest is Kafka's default limit on the size of a batch.
const standardLargest = 1048588

// look returns a topic's traits. Without permission to read its configuration, the defaults apply.
func (c *client) look(ctx context.Context, topic string) (*traits, error) {
	t := &traits{largest: standardLargest, maxLead: new(standardLead.Milliseconds())}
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
		t.setTimestampLimits(config.Configs)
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

// topics caches the traits of the topics that a sink writes to.
type topics struct {
	client *client

	mu    sync.Mutex
	known map[string]found
	// makesNone is the time until which brokers are known not to create topics automatically.
	makesNone time.Time
}

type found struct {
	*traits
	why error // the topic does not exist
	at  time.Time
}

const (
	freshFor  = time.Minute     // how long new partitions and leader changes can go unnoticed
	absentFor = 5 * time.Second // how long a missing topic is not looked up again
	makeFor   = 3 * time.Second // timeout for automatic topic creation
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

// fresh returns a topic's cached traits if they are recent, and otherwise looks them up.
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

// stale removes a topic from the cache, so that its next use looks it up again.
func (t *topics) stale(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.known, name)
}

// named looks up a topic that a record names. If the topic does not exist and the brokers do not create it, why is set, because the record
// is at fault.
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

// make requests a topic as Kafka's own producers do. The brokers create it if automatic topic creation is enabled.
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
