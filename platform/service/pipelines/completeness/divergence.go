package completeness

import (
	"context"

	"github.com/weirstream/weir/raftmeta/catalog"
)

// repair states that a sink's destination matched its query after some number of divergences.
type repair struct {
	sink        string
	divergences uint64
}

// Diverged reports whether the destination of a keyed or changelog sink may not match the pipeline's state.
func (s *Service) Diverged(ctx context.Context, p *catalog.Pipeline, sinkID string) bool {
	return p.Divergences > 0 && p.Divergences > s.own(ctx, p).ledger.settledDivergences(sinkID)
}

// RecordRepair records that a sink has been made equal to its query. The caller has read p before it compared the rows, so a
// later divergence is still reported.
func (s *Service) RecordRepair(ctx context.Context, p *catalog.Pipeline, sinkID string) error {
	if !s.Diverged(ctx, p, sinkID) {
		return nil
	}
	return s.reconcile(ctx, p.UID, change{repaired: repair{sinkID, p.Divergences}})
}

// settledDivergences returns the number of divergences that no longer affect a sink. The ledger can be nil.
func (l *ledger) settledDivergences(sinkID string) uint64 {
	if l == nil {
		return 0
	}
	return max(l.AcceptedDivergences, l.Repaired[sinkID])
}
