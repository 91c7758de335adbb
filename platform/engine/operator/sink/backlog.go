package sink

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/connector"
)

// While a destination is unavailable, checkpoints continue until the committed output that waits for it reaches
// maxBacklogEpochs or the task's buffer limit. A destination that is only slow holds checkpoints back, which keeps the lag low.
const (
	maxBacklogEpochs = 4096
	// unresponsiveAfter is how long a publication can make no progress before its destination counts as unavailable.
	unresponsiveAfter = 10 * time.Second
	outagePoll        = 250 * time.Millisecond
)

// backlogRef takes the place of the chunks in a transaction that stands for several retained ones, starting at its own ID.
type backlogRef struct {
	Last  uint64 `json:"last"`
	Count int    `json:"count"`
}

// Load implements connector.ChunkLoader.
func (*backlogRef) Load(context.Context) ([][]byte, error) {
	return nil, fmt.Errorf("%w: a reference to retained output was not resolved", connector.ErrPermanent)
}

func isBacklog(t connector.Transaction) bool {
	_, ok := t.Spilled.(*backlogRef)
	return ok
}

// backlogOf returns one reference per writer to the output of some epochs, or false if that is not retained or too large.
func backlogOf(epochs []*epoch, maxBytes int64) (refs []connector.Transaction, ok bool) {
	for _, e := range epochs {
		if maxBytes -= e.bytes; !e.retained || maxBytes < 0 {
			return nil, false
		}
		for _, t := range e.transactions {
			i := slices.IndexFunc(refs, func(r connector.Transaction) bool { return r.Writer == t.Writer })
			if i < 0 {
				i, refs = len(refs), append(refs, connector.Transaction{Writer: t.Writer, Checkpoint: t.Checkpoint, Spilled: &backlogRef{}})
			}
			ref := refs[i].Spilled.(*backlogRef)
			ref.Last, ref.Count, refs[i].Marks = t.Checkpoint, ref.Count+1, newestMarks(refs[i].Marks, t.Marks)
		}
	}
	return refs, len(epochs) < maxBacklogEpochs
}

// resolveBacklog replaces the references among restored transactions.
func (o *Operator) resolveBacklog(restored []connector.Transaction) (all []connector.Transaction, err error) {
	for _, t := range restored {
		ref, ok := t.Spilled.(*backlogRef)
		if !ok {
			all = append(all, t)
			continue
		}
		retained, err := readRetained(o.background, o.ctx.OutputStore, o.ctx.Restored, t.Writer, t.Checkpoint, ref.Last)
		if err != nil {
			return nil, err
		}
		if len(retained) != ref.Count {
			return nil, fmt.Errorf("%w: the checkpoint contains %d of the %d pending transactions of %s", connector.ErrPermanent, len(retained), ref.Count, t.Writer)
		}
		for _, r := range retained {
			if o.ctx.Doubt == connector.AssumePublished {
				r.Marks = nil // it may be skipped
			}
			all = append(all, r)
		}
	}
	return all, nil
}

// orOutage returns a channel that is closed after published is, or when the destination is unavailable.
func (o *Operator) orOutage(published <-chan struct{}) <-chan struct{} {
	ready := make(chan struct{})
	o.marks.Go(func() {
		poll := time.NewTicker(outagePoll)
		defer poll.Stop()
		for waiting := true; waiting && !slices.ContainsFunc(o.group.members, func(m *Operator) bool { return unavailable(m.ctx.Meter) }); {
			select {
			case <-published:
				waiting = false
			case <-poll.C:
			case <-o.background.Done():
				return
			}
		}
		close(ready)
	})
	return ready
}

func unavailable(m *operator.Meter) bool {
	p := m.Away.Load()
	return p != nil && (p.Text != silent || time.Since(time.UnixMicro(p.Since)) >= unresponsiveAfter)
}
