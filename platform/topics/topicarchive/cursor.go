package topicarchive

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
)

// readAhead is the number of concurrent requests of one reader, which hide the latency of the store.
const readAhead = 4

// Batch is the next part of a read. It ends the read if Err is set.
type Batch struct {
	Messages []Message
	Err      error
}

func startingAt(messages []Message, from uint64) []Message {
	i, _ := slices.BinarySearchFunc(messages, from, func(m Message, s uint64) int { return cmp.Compare(m.Sequence, s) })
	return messages[i:]
}

// Read sends a partition's messages from a sequence on, in order, and then closes the channel. Cancel ctx to stop earlier.
func (a *Archive) Read(ctx context.Context, partition int, from uint64) <-chan Batch {
	level, ahead, load := blockLevel, readAhead-1, a.block
	if partition == AllPartitions {
		level, ahead, load = segmentLevel, 0, a.Segment
	}
	out, started := make(chan Batch), make(chan chan Batch, ahead)
	start := func(load func() ([]Message, error)) {
		result := make(chan Batch, 1)
		started <- result
		go func() {
			messages, err := load()
			result <- Batch{startingAt(messages, from), err}
		}()
	}
	go func() {
		defer close(started)
		err := a.walk(ctx, a.Nodes, func(n *Node) (bool, error) {
			wanted := n.Extent(partition).Last >= max(from, 1)
			if wanted && n.Level == level {
				start(func() ([]Message, error) { return load(ctx, n) })
			}
			return wanted && n.Level > level, ctx.Err()
		})
		if err != nil {
			start(func() ([]Message, error) { return nil, err })
		}
	}()
	go func() {
		defer close(out)
		for result := range started {
			select {
			case out <- <-result:
			case <-ctx.Done():
			}
		}
	}()
	return out
}

// Segment returns all messages of a segment in order.
func (a *Archive) Segment(ctx context.Context, segment *Node) ([]Message, error) {
	blocks, err := a.children(ctx, segment)
	if err != nil {
		return nil, err
	}
	parts := make([][]Message, len(blocks))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(4 * readAhead)
	for i := range blocks {
		group.Go(func() (err error) {
			parts[i], err = a.block(ctx, &blocks[i])
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	messages := slices.Concat(parts...)
	slices.SortFunc(messages, func(a, b Message) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return messages, nil
}
