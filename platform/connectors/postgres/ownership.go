package postgres

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// Weir drops a slot only with proof that it belongs to the pipeline. A generated name is such proof, because it contains the
// pipeline's UID, which has a random part. A slot that the options name has no attribute that could hold the UID, so it gets a
// marker: an empty publication whose name is derived from the slot and the UID. If the user cannot create a publication,
// the marker is a physical slot that reserves no WAL. See ADR 115.

// slotClaim is the claim of a pipeline to a named slot.
type slotClaim struct{ slot, pipeline string }

// claimOf returns the claim of a source, given its connector.Owner.
func claimOf(slot, owner string) slotClaim {
	pipeline, _, _ := strings.Cut(owner, "/")
	return slotClaim{slot, pipeline}
}

func shortHash(s string) string {
	digest := sha256.Sum256([]byte(s))
	return hex.EncodeToString(digest[:8])
}

func (s slotClaim) markerPrefix() string { return "weir_owner_" + shortHash(s.slot) + "_" }

func (s slotClaim) marker() string { return s.markerPrefix() + shortHash(s.pipeline) }

// ownership describes a slot and its markers.
type ownership struct {
	exists   bool
	unusable bool     // it is not a logical slot of this database
	marked   bool     // by this pipeline
	others   []string // the markers of other pipelines
}

func (o *ownership) proven() bool { return o.marked && len(o.others) == 0 && !o.unusable }

func (s slotClaim) read(ctx context.Context, c *pgconn.PgConn) (o ownership, err error) {
	rows, err := query(ctx, c, "SELECT slot_name::text, database IS DISTINCT FROM current_database() FROM pg_replication_slots WHERE slot_name = $1 OR starts_with(slot_name::text, $2) "+
		"UNION ALL SELECT pubname::text, false FROM pg_publication WHERE starts_with(pubname::text, $2)", s.slot, s.markerPrefix())
	for _, v := range rows {
		switch name := string(v[0]); name {
		case s.slot:
			o.exists, o.unusable = true, isTrue(v[1])
		case s.marker():
			o.marked = true
		default:
			o.others = append(o.others, name)
		}
	}
	return o, err
}

// mark makes the pipeline the owner. If the user's privileges do not allow that, the slot remains without proof.
func (s slotClaim) mark(ctx context.Context, c *pgconn.PgConn) error {
	o, err := s.read(ctx, c)
	for i := 0; err == nil && i < len(o.others); i++ {
		err = dropMarker(ctx, c, o.others[i])
	}
	if err != nil || o.marked {
		return err
	}
	if _, err = query(ctx, c, "CREATE PUBLICATION "+quote(s.marker())); !isDenied(err) {
		return err
	}
	_, err = query(ctx, c, "SELECT pg_create_physical_replication_slot($1::text::name) WHERE "+
		"(SELECT count(*) FROM pg_replication_slots WHERE slot_name <> $2::text::name) + 2 <= current_setting('max_replication_slots')::int", s.marker(), s.slot)
	if isDenied(err) {
		return nil
	}
	return err
}

func isDenied(err error) bool { return codeOf(err) == noRight || codeOf(err) == readOnlyTransaction }

// dropMarker drops a marker if it exists and the user is allowed to.
func dropMarker(ctx context.Context, c *pgconn.PgConn, name string) error {
	for _, sql := range []string{
		"DROP PUBLICATION IF EXISTS " + quote(name),
		"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_type = 'physical' AND slot_name = '" + strings.ReplaceAll(name, "'", "''") + "'",
	} {
		if _, err := query(ctx, c, sql); err != nil && !isDenied(err) {
			return err
		}
	}
	return nil
}

// claim returns the source's claim to its slot, and whether the slot requires a marker.
func (l *logReader) claim() (_ slotClaim, required bool) {
	s := l.source
	return claimOf(l.slot, s.owner), l.slot != s.own && !s.cfg.Passing && s.cfg.Start != AtSlot
}

// markSlot records that the slot belongs to the pipeline.
func (l *logReader) markSlot(ctx context.Context) error {
	claim, required := l.claim()
	if !required {
		return nil
	}
	c, err := l.aside(ctx)
	if err == nil {
		err = claim.mark(ctx, c)
	}
	l.marked = err == nil
	return l.server.slotFault(l.slot, err)
}

// createMarked calls create, which creates the slot. The marker comes first, so that no crash can leave the slot without it.
func (l *logReader) createMarked(ctx context.Context, create func() error) error {
	if err := l.markSlot(ctx); err != nil {
		return err
	}
	err := create()
	if claim, required := l.claim(); required && codeOf(err) != "" {
		// The marker must not cover a slot that someone else has created in the meantime, or creates later.
		if o, failed := claim.read(ctx, l.side); failed == nil && (!o.exists || codeOf(err) == alreadyAnObject) {
			l.marked = false
			_ = dropMarker(ctx, l.side, claim.marker()) // err is the cause to report
		}
	}
	return l.explainSubstitute(err)
}

// dropNamedSlot drops a slot if it belongs to the pipeline, and reports whether it is gone.
func (s *Server) dropNamedSlot(ctx context.Context, claim slotClaim) (gone bool, err error) {
	c, err := s.connect(ctx, nil)
	if err != nil {
		return false, err
	}
	defer hangUp(c)
	o, err := claim.read(ctx, c)
	if err == nil && o.exists && o.proven() {
		err = s.whenInactive(ctx, c, claim.slot, dropSlotSQL)
	}
	if err == nil {
		err = dropMarker(ctx, c, claim.marker())
	}
	return err == nil && (!o.exists || o.proven()), s.explain(err)
}

// dropReplacedSlot drops the pipeline's previous slot after the slot option has changed, because nothing advances it. A source
// without a shared slot cannot know whether another source uses that slot now.
func (l *logReader) dropReplacedSlot(ctx context.Context) {
	old := l.at.Replaces
	if old == "" || old == l.slot || !l.Shared || l.dropFailed || l.source.keptSlot.Load() != l.at.Slot {
		return
	}
	gone, err := true, error(nil)
	if old == l.source.own {
		err = l.server.dropSlot(ctx, old)
	} else {
		gone, err = l.server.dropNamedSlot(ctx, claimOf(old, l.source.owner))
	}
	if err == nil && gone {
		err = l.server.releasePublications(ctx, old)
	}
	if l.dropFailed = err != nil; l.dropFailed {
		l.source.warn(fmt.Sprintf("cannot drop the previous replication slot %s, which retains WAL until the source restarts: %v", old, err))
		return
	}
	l.at.Replaces = ""
}

// forgetNamedSlot drops the named slot of a removed source, or reports why it remains.
func (s *Server) forgetNamedSlot(ctx context.Context, claim slotClaim) error {
	gone, err := s.dropNamedSlot(ctx, claim)
	if err != nil {
		return err
	}
	if !gone {
		s.Log.Warn("the replication slot was not dropped, because nothing shows that this pipeline created it; drop the slot if no other client uses it", "slot", claim.slot)
		return nil
	}
	return s.releasePublications(ctx, claim.slot)
}
