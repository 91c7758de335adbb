package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/platform/record/connector"
)

// If the slot that the options name exists without proof of ownership, another client may depend on it. The source
// then reads through a substitute, which has the generated name, and neither drops nor advances the named slot.

// foreignSlotCheckEvery is how often a source with a substitute repeats its warning.
const foreignSlotCheckEvery = time.Minute

// chooseSlot selects the named slot or the substitute when the source opens.
func (l *logReader) chooseSlot(ctx context.Context, restored bool) error {
	l.slot = l.source.cfg.Slot
	if _, required := l.claim(); !required || restored && l.at.Slot == l.slot {
		return nil
	}
	substituted := restored && l.at.Substitutes == l.slot
	if !restored { // the source may have crashed before its first checkpoint
		rows, err := query(ctx, l.side, "SELECT FROM pg_replication_slots WHERE slot_name = $1", l.source.own)
		if err != nil {
			return err
		}
		substituted = len(rows) > 0
	}
	if substituted {
		l.slot = l.source.own
	}
	return l.avoidForeignSlot(ctx, false)
}

// avoidForeignSlot switches to the substitute if the named slot exists and may belong to someone else. If adopt is set,
// a slot without any marker is kept, because the source's position comes from it.
func (l *logReader) avoidForeignSlot(ctx context.Context, adopt bool) error {
	claim, required := l.claim()
	if !required {
		return nil
	}
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	o, err := claim.read(ctx, c)
	if o.marked = o.marked || adopt; err == nil && o.exists && !o.proven() {
		l.slot = l.source.own
	}
	return err
}

// substitutes returns the named slot if the source reads through a substitute, or else "".
func (l *logReader) substitutes() string {
	if named := l.source.cfg.Slot; named != l.slot {
		return named
	}
	return ""
}

// explainSubstitute adds the reason for a substitute to the error of creating it.
func (l *logReader) explainSubstitute(err error) error {
	if named := l.substitutes(); named != "" && codeOf(err) == tooFewSlots {
		return connector.Permanentf(err, "replication slot %[1]s was not created by this pipeline, and the server at %[2]s has no free slot to use instead; raise max_replication_slots, "+
			"set start = slot to read from that slot, or drop it if nothing else uses it: SELECT pg_drop_replication_slot('%[1]s')", named, l.server.Address())
	}
	return err
}

func (l *logReader) foreignSlotCheckDue() bool {
	return l.substitutes() != "" && time.Since(l.foreignSlotChecked) >= foreignSlotCheckEvery
}

// warnOfForeignSlot reports the named slot for as long as it exists, because it retains WAL if nobody reads it.
func (l *logReader) warnOfForeignSlot(ctx context.Context) error {
	if !l.foreignSlotCheckDue() {
		return nil
	}
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	rows, err := query(ctx, c, "SELECT pg_size_pretty(COALESCE("+currentLSN+" - restart_lsn, 0)) FROM pg_replication_slots WHERE slot_name = $1", l.substitutes())
	if err != nil {
		return err
	}
	if l.foreignSlotChecked = time.Now(); len(rows) > 0 {
		l.source.warn(fmt.Sprintf("replication slot %[1]s was not created by this pipeline, so the source uses slot %[2]s instead; slot %[1]s retains %[3]s of WAL; "+
			"if nothing else uses it, run SELECT pg_drop_replication_slot('%[1]s')", l.substitutes(), l.slot, rows[0][0]))
	}
	return nil
}
