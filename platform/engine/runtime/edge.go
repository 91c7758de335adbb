package runtime

import (
	"context"
	"fmt"
	"math"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/hashkey"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Sender is the sending end of a channel to one task, in this process or not.
type Sender interface {
	// Send takes over the batch's reference, also when it fails.
	Send(ctx context.Context, e element.Element) error
}

// outEdge sends an operator's output to the tasks of another stage.
type outEdge struct {
	spec    jobgraph.Edge
	targets []Sender
	ended   bool
	pacer   watermarkPacer

	noWatermarks bool
	// watermarks is nil if the edge announces no overdue rows. announced is the time that it has sent last.
	watermarks *operator.WatermarkTracker
	announced  int64

	capacity *capacity
	load     edgeLoad

	// For Hash edges.
	keyer  *batch.Keyer
	single *hashkey.Key                                       // set if there is one target, so that rows are not routed by their hashes
	refuse func(reason string, b *batch.Batch, row int) error // of a key over the limit
	owners []uint16                                           // task of each row
	counts []int32                                            // rows by task
	parts  []*batch.Batch                                     // views by task
	fill   [][]int32                                          // their selections, while they are written

	next int // for Rebalance

	heavy *heavy // nil: nobody asks which keys are
}

func newOutEdge(spec jobgraph.Edge, targets []Sender) (*outEdge, error) {
	e := &outEdge{spec: spec, targets: targets, counts: make([]int32, len(targets)), parts: make([]*batch.Batch, len(targets)), fill: make([][]int32, len(targets))}
	e.load = newEdgeLoad(len(targets))
	if spec.Partitioning == jobgraph.Hash {
		s, err := schema.Parse(spec.Schema)
		if err != nil {
			return nil, fmt.Errorf("cannot connect stage %d to stage %d: %w", spec.From, spec.To, err)
		}
		if e.keyer, err = batch.NewKeyer(s, spec.Key); err != nil {
			return nil, fmt.Errorf("cannot connect stage %d to stage %d: %w", spec.From, spec.To, err)
		}
		if len(targets) == 1 && !spec.Feedback {
			e.single = hashkey.New(s, spec.Key)
		}
	}
	return e, nil
}

// send passes a batch on, taking over the reference.
func (e *outEdge) send(ctx context.Context, b *batch.Batch) error {
	if err := e.announceOverdue(ctx); err != nil {
		b.Release()
		return err
	}
	defer e.capacity.sent(e.capacity.begin())
	switch {
	case e.spec.Partitioning == jobgraph.Hash:
		return e.scatter(ctx, b)
	case e.spec.Partitioning == jobgraph.Broadcast:
		for range e.targets[1:] {
			b.Retain()
		}
		for i := range e.targets {
			if err := e.sendTo(ctx, i, b); err != nil {
				for range e.targets[i+1:] {
					b.Release()
				}
				return err
			}
		}
		return nil
	default: // Forward has one target; Rebalance takes turns
		t := e.next
		e.next = (e.next + 1) % len(e.targets)
		return e.sendTo(ctx, t, b)
	}
}

// announceOverdue tells the workers of the targets about overdue rows before those arrive.
func (e *outEdge) announceOverdue(ctx context.Context) error {
	latest, ok := e.watermarks.Overdue()
	if !ok || latest == e.announced {
		return nil
	}
	e.announced = latest
	return e.broadcast(ctx, element.Element{Kind: element.KindOverdue, Watermark: element.Watermark{Time: latest}})
}

func (e *outEdge) sendTo(ctx context.Context, target int, b *batch.Batch) error {
	e.load.add(target, b.Len())
	return e.targets[target].Send(ctx, element.Element{Kind: element.KindBatch, Batch: b})
}

// scatter hashes the rows' keys and sends each target a view of its rows.
func (e *outEdge) scatter(ctx context.Context, b *batch.Batch) error {
	v := b.View()
	v.Hashes = nil // those of another key, if any
	if e.single != nil && !e.single.MayBeTooLong(v.Columns) {
		return e.sendTo(ctx, 0, v)
	}
	v, err := e.keyer.EncodeFitting(v, e.refuse)
	if err != nil {
		return err
	}
	if v.Len() == 0 {
		v.Release()
		return nil
	}
	hashes := v.MakeHashes()
	if v.Sel == nil {
		copy(hashes, e.keyer.Hashes)
	} else {
		for i, row := range v.Sel {
			hashes[row] = e.keyer.Hashes[i]
		}
	}
	p := len(e.targets)
	if p == 1 {
		return e.sendTo(ctx, 0, v)
	}
	e.heavy.look(&e.keyer.Keys, e.keyer.Hashes)
	clear(e.counts)
	e.owners = e.owners[:0]
	for _, h := range e.keyer.Hashes {
		t := uint16(TaskOf(int(key.Group(h)), p))
		e.owners = append(e.owners, t)
		e.counts[t]++
	}
	if frame.HasTableKind(v.Kinds) {
		e.broadcastTableKinds(v)
	}
	for t, count := range e.counts {
		e.parts[t], e.fill[t] = nil, nil
		if count > 0 {
			e.parts[t] = v.Retain().View()
			e.fill[t] = e.parts[t].Select(int(count))[:0]
		}
	}
	for i, t := range e.owners {
		if t != everyTask {
			e.fill[t] = append(e.fill[t], int32(v.Row(i)))
			continue
		}
		for t := range e.fill {
			e.fill[t] = append(e.fill[t], int32(v.Row(i)))
		}
	}
	v.Release()
	var failed error
	for t, part := range e.parts {
		switch {
		case part == nil:
		case failed != nil:
			part.Release()
		default:
			failed = e.sendTo(ctx, t, part)
		}
	}
	return failed
}

// everyTask is the owner of a row that all targets receive.
const everyTask = math.MaxUint16

// broadcastTableKinds assigns the rows that apply to a whole table to all targets.
func (e *outEdge) broadcastTableKinds(b *batch.Batch) {
	for i, owner := range e.owners {
		if !frame.IsTableKind(b.Kind(b.Row(i))) {
			continue
		}
		e.counts[owner]--
		e.owners[i] = everyTask
		for t := range e.counts {
			e.counts[t]++
		}
	}
}

func (e *outEdge) broadcast(ctx context.Context, el element.Element) error {
	if e.ended {
		return nil
	}
	defer e.capacity.sent(e.capacity.begin())
	for _, t := range e.targets {
		if err := t.Send(ctx, el); err != nil {
			return err
		}
	}
	return nil
}

func (e *outEdge) end(ctx context.Context) error {
	if e.ended {
		return nil
	}
	if err := e.flushWatermark(ctx); err != nil {
		return err
	}
	err := e.broadcast(ctx, element.Element{Kind: element.KindEndOfInput})
	e.ended = true
	return err
}
