package sink

import (
	"bytes"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Limits of the published output that a task keeps in its checkpoints.
const (
	retainFor          = 5 * time.Minute
	maxRetainedBytes   = 32 << 20
	maxRetainedBundles = 64
	// mergeBytes is the size up to which bundles are merged, so that a manifest lists few of them.
	mergeBytes = 256 << 10
)

// retention keeps a task's output in later checkpoints: until it is published, and then for a limited time if it can be
// published again. Checkpoints can thus continue while the destination is unavailable, and the sink can repair a
// destination that has lost recent output. A checkpoint writes only its own output, and names the rest.
type retention struct {
	scope
	task        int
	republishes bool
	bundles     []*bundle // oldest first
	omissions   omissions
	// checked is when the destination last contained all output, in Unix seconds. Output does not expire during an outage.
	checked atomic.Int64
}

// openRetention returns nil if the sink retains nothing.
func (o *Operator) openRetention() *retention {
	_, buffers := o.writer.(connector.Buffer)
	stagesFiles := o.writerHooks.Ripe != nil
	if o.ctx.RetainedOutput == nil || o.guarantee != connector.ExactlyOnce || !buffers || stagesFiles ||
		o.config.writesTopics() && o.deps.DurableTopics {
		return nil
	}
	r := &retention{scope: scope{o.ctx.Revision, o.ctx.Parallelism}, task: o.ctx.Task, republishes: o.sinkHooks.Republishes}
	if o.adopt || o.ctx.RestoredFrom == 0 || o.ctx.Doubt != connector.Undecided {
		return r // the user has decided what the destination contains
	}
	for _, item := range o.ctx.Restored {
		if k, ok := bundleKeyOf(&item); ok && k.scope == r.scope && k.task == r.task {
			r.bundles = append(r.bundles, &bundle{bundleKey: k, key: item.Key, pendingAt: time.Unix(k.unix, 0)})
		}
	}
	return r
}

// add retains the output of a checkpoint. previous contains the marks of all earlier output.
func (r *retention) add(checkpoint uint64, output []encoded, previous markSet) error {
	now := time.Now()
	id := output[0].header.Checkpoint // of the rows and of the dead letters
	b := &bundle{bundleKey: bundleKey{scope: r.scope, task: r.task, first: id, last: id, unix: now.Unix()}, since: checkpoint, pendingAt: now}
	for _, t := range output {
		frame, err := t.frame(previous[t.header.Writer])
		if err != nil {
			return err
		}
		b.data = append(b.data, frame...)
	}
	for _, part := range b.data {
		b.bytes += len(part)
	}
	// Only bundles of similar size are merged, so each byte is rewritten a logarithmic number of times.
	for n := len(r.bundles) - 1; n >= 0; n-- {
		older := r.bundles[n]
		if older.data == nil || 2*older.bytes > 3*b.bytes || older.bytes+b.bytes > mergeBytes {
			break
		}
		b.first, b.bytes, b.data = older.first, older.bytes+b.bytes, slices.Concat(older.data, b.data)
		r.bundles = slices.Delete(r.bundles, n, n+1)
	}
	if b.bytes <= mergeBytes { // a larger bundle uses the writer's memory, which is recycled only after the commit
		b.data = [][]byte{bytes.Join(b.data, nil)}
	}
	b.key, r.bundles = b.String(), append(r.bundles, b)
	return nil
}

// trim drops the published bundles that exceed a limit. unpublished is the ID of the oldest transaction that is required.
func (r *retention) trim(unpublished uint64) {
	count, size := 0, 0
	for i, b := range slices.Backward(r.bundles) {
		if b.last >= unpublished {
			b.pendingAt = time.Now()
		} else if count, size = count+1, size+b.bytes; !r.republishes || r.expired(b) || count > maxRetainedBundles || size > maxRetainedBytes {
			r.bundles = slices.Delete(r.bundles, 0, i+1)
			return
		}
	}
}

func (r *retention) expired(b *bundle) bool {
	return r.checked.Load() > b.pendingAt.Add(retainFor).Unix()
}

// allExpired reports whether an idle task requires a checkpoint to drop its output. r can be nil.
func (r *retention) allExpired() bool {
	return r != nil && r.republishes && len(r.bundles) > 0 && r.expired(r.bundles[len(r.bundles)-1])
}

// items returns the bundles for a snapshot, without the data that a committed checkpoint contains.
func (r *retention) items(committed uint64) []snapshot.Item {
	items, size := make([]snapshot.Item, len(r.bundles)), 0
	for i, b := range slices.Backward(r.bundles) {
		items[i] = snapshot.Item{Kind: snapshot.KindRetained, Key: b.key}
		if size += b.bytes; b.since > committed {
			items[i].Data = b.data
		} else if size > mergeBytes {
			b.data = nil
		}
	}
	return items
}
