package remote

import (
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/store/state"
)

// With Place.WaitForCheckpoint, an address sends only sealed messages. A barrier seals them by marking the last one, and
// no batch extends past a mark. A recovery from that checkpoint therefore forms the same batches, with the same keys.

// holdUnsealed reports whether an address must wait for a checkpoint, after which it is ready again.
func (o *Operator) holdUnsealed(a *address) bool {
	if a.sealed > 0 || !a.place.config.WaitForCheckpoint || !o.gate.Hold(a, o.gate.Epoch()) {
		return false
	}
	a.queued, o.unsealed = true, append(o.unsealed, a)
	return true
}

// seal marks the last message of each address that waits for the barrier.
func (o *Operator) seal() error {
	for _, a := range o.unsealed {
		if a.mail == 0 { // dropped
			continue
		}
		state.MakeRoom(o.ctx.State)
		slot := o.slot(a)
		last := numberBytes(status(o.ctx.State.Mutable(slot, stateStatus, statusBytes)).next() - 1)
		value, found := o.ctx.State.GetEntry(slot, stateMail, last[:])
		if !found {
			return ErrDamaged
		}
		o.scratch = append(append(o.scratch[:0], value...), 1)
		if err := o.ctx.State.PutEntry(slot, stateMail, last[:], o.scratch); err != nil {
			return err
		}
		a.sealed, a.size = a.mail, a.size+1
		o.book(a, 0, 1)
	}
	o.unsealed = nil
	return nil
}

// Committed implements operator.CommitListener.
func (o *Operator) Committed(c operator.Commit) { o.gate.Committed(c) }

// Publishes implements operator.CommitListener.
func (o *Operator) Publishes() bool { return false }
