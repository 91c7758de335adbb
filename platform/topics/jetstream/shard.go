package jetstream

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/weirstream/weir/platform/record/connector"
)

// A topic can spread its partitions over several streams: partition p is stored in stream p mod Streams. A shard is a
// Topic that is restricted to one of these streams. It has the stream's name and share of the limits, and keeps the
// topic's partition numbers and subjects. Sequence numbers, loss detection and ledgers belong to a stream, so the code
// that handles them works on shards. A topic with one stream is its own shard.

// MaxStreams limits the streams of a topic.
const MaxStreams = 32

// Sharded reports whether t stands for more than one stream.
func (t Topic) Sharded() bool { return t.Streams > 1 && t.shard == 0 }

// Shards returns a normalized topic for each stream.
func (t Topic) Shards() []Topic {
	t = t.Normalize()
	if !t.Sharded() {
		return []Topic{t}
	}
	shards := make([]Topic, t.Streams)
	for i := range shards {
		shards[i] = t.shardOf(i)
	}
	return shards
}

// shardOf returns the shard of a normalized topic that stores a partition.
func (t Topic) shardOf(partition int) Topic {
	if !t.Sharded() {
		return t
	}
	i := partition % t.Streams
	t.Stream, t.shard = shardName(t.Stream, i), i+1
	t.MaxBytes, t.MaxMessages = t.share(t.MaxBytes), t.share(t.MaxMessages)
	return t
}

func shardName(stream string, i int) string { return stream + "+" + strconv.Itoa(i) }

// share returns a shard's part of a limit, in proportion to its partitions.
func (t Topic) share(limit int64) int64 {
	if limit == 0 {
		return 0
	}
	return max(limit/int64(t.Partitions)*int64(t.width()), 1)
}

// first and stride describe the partitions of t: first, first+stride, and so on.
func (t Topic) first() int { return max(t.shard-1, 0) }

func (t Topic) stride() int {
	if t.shard == 0 {
		return 1
	}
	return t.Streams
}

// width returns the number of partitions of t.
func (t Topic) width() int { return (t.Partitions - t.first() + t.stride() - 1) / t.stride() }

// Holds reports whether a partition of the topic belongs to t.
func (t Topic) Holds(partition int) bool { return partition%t.stride() == t.first() }

// PartitionNumbers returns the partitions of t.
func (t Topic) PartitionNumbers() []int {
	numbers := make([]int, t.width())
	for i := range numbers {
		numbers[i] = t.first() + i*t.stride()
	}
	return numbers
}

// Positions returns those of the positions, by split, that belong to t.
func (t Topic) Positions(at map[string]connector.Position) map[string]connector.Position {
	if t.shard == 0 || at == nil {
		return at
	}
	own := map[string]connector.Position{}
	for split, position := range at {
		if partition, _ := strconv.Atoi(split); t.Holds(partition) { // the first shard reports an invalid split
			own[split] = position
		}
	}
	return own
}

// validateStreams checks the number of streams, and the features that require a single one.
func (t Topic) validateStreams() error {
	switch most := min(t.Partitions, MaxStreams); {
	case t.Streams < 0 || t.Streams > most:
		return fmt.Errorf("topic %s: invalid stream count %d; use 1 to %d", t.Name, t.Streams, most)
	case t.Streams > 1 && (t.Late || t.Begins != nil):
		return fmt.Errorf("topic %s: a dead-letter topic or a backfilled topic must be stored in a single JetStream stream", t.Name)
	}
	return nil
}

// shardMismatch describes how a stream's subjects differ from those of a shard, or returns an empty string.
func (t Topic) shardMismatch(subjects []string, transforms bool) string {
	if transforms {
		return "it has a subject transform, but the streams of this topic must not have one"
	}
	want := t.Subjects()
	if !slices.Equal(slices.Sorted(slices.Values(subjects)), slices.Sorted(slices.Values(want))) {
		return fmt.Sprintf("its subjects are %v instead of %v", subjects, want)
	}
	return ""
}

// concurrently calls do with 0 to n-1, and joins the errors.
func concurrently(n int, do func(i int) error) error {
	if n == 1 {
		return do(0)
	}
	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() { errs[i] = do(i) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// eachShard calls do for all shards concurrently.
func (t Topic) eachShard(do func(shard Topic) error) error {
	shards := t.Shards()
	return concurrently(len(shards), func(i int) error { return do(shards[i]) })
}

// states returns the result of get for each shard.
func (t Topic) states(get func(shard Topic) (state, error)) ([]state, error) {
	shards := t.Shards()
	states := make([]state, len(shards))
	return states, concurrently(len(shards), func(i int) (err error) {
		states[i], err = get(shards[i])
		return err
	})
}
