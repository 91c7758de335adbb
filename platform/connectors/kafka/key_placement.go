package kafka

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/platform/record/connector"
)

// keyPlacement tracks the identity and the partition count of a topic that stores an updating table. A recreated topic lacks the
// rows that do not change again. If the count changes, keys move to other partitions, and consumers can read the changes of a key
// in any order.
type keyPlacement struct {
	topic      string // empty if the sink does not update rows by key
	unordered  bool   // see SinkConfig.UnorderedKeys
	partitions atomic.Int64
	topicID    [16]byte // zero if the brokers do not report it
}

func newKeyPlacement(cfg *SinkConfig, topic *traits) *keyPlacement {
	p := &keyPlacement{unordered: cfg.UnorderedKeys}
	if topic != nil && cfg.NewKey != nil && cfg.Mode != connector.Append {
		p.topic, p.topicID = cfg.Topic, topic.id
		p.observe(len(topic.leaders))
	}
	return p
}

func (p *keyPlacement) observe(partitions int) {
	if p.partitions.Load() != int64(partitions) {
		p.partitions.Store(int64(partitions))
	}
}

// partitioner returns a partitioner for keyed records that observes the client's partition count.
func (p *keyPlacement) partitioner() kgo.Partitioner {
	return kgo.BasicConsistentPartitioner(func(topic string) func(*kgo.Record, int) int {
		byKey := partitioner.ForTopic(topic)
		return func(r *kgo.Record, partitions int) int {
			p.observe(partitions)
			return byKey.Partition(r, partitions)
		}
	})
}

// TableID implements connector.WriterHooks.TableID.
func (p *keyPlacement) TableID() string {
	if p.topic == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d:%s", p.topic, p.partitions.Load(), p.incarnation())
}

func (p *keyPlacement) incarnation() string {
	if p.topicID == [16]byte{} {
		return ""
	}
	return hex.EncodeToString(p.topicID[:])
}

// CheckReplacement implements connector.WriterHooks.CheckReplacement.
func (p *keyPlacement) CheckReplacement(earlier string) (warning string, err error) {
	rest, sameName := strings.CutPrefix(earlier, p.topic+":")
	count, incarnation, _ := strings.Cut(rest, ":")
	if now := p.incarnation(); sameName && incarnation != "" && now != "" && incarnation != now {
		return "", fmt.Errorf("%w: topic %s has been recreated, so it lacks the rows that were written earlier; apply the file with --backfill", connector.ErrPermanent, p.topic)
	}
	if !sameName || p.unordered || count == strconv.FormatInt(p.partitions.Load(), 10) {
		return "", nil
	}
	return "", fmt.Errorf("%w: the partition count of topic %s has changed from %s to %d, so updates and tombstones would not replace the earlier records of their keys; "+
		"write to a new topic and apply the file with --backfill, or set unordered_keys to continue", connector.ErrPermanent, p.topic, count, p.partitions.Load())
}
