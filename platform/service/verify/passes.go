package verify

import (
	"context"
	"slices"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// The limits of one comparison of an unlimited repair. Each sink takes a database connection, and the corrections of
// all sinks must fit into maxReplyBytes.
const (
	maxPassTargets = 8
	maxPassRows    = 500_000
	maxPassBytes   = 64 << 20
)

// verifyAll adds the targets to the report.
func (r *run) verifyAll(ctx context.Context, targets []*Target) error {
	if r.mode.Unlimited {
		return r.repairInPasses(ctx, targets)
	}
	outcomes, err := r.verify(ctx, targets)
	for _, o := range outcomes {
		r.report.Results = append(r.report.Results, o.Report)
	}
	return err
}

// repairInPasses compares the sinks again that have more corrections, or whose database has rejected some, as a foreign key
// does until the parent is repaired. It stops when the number of differences no longer falls.
func (r *run) repairInPasses(ctx context.Context, targets []*Target) error {
	totals, differing := map[*Target]*weirv1.VerifiedResult{}, map[*Target]uint64{}
	for progress := true; progress; {
		var incomplete []*Target
		progress = false
		for group := range slices.Chunk(targets, maxPassTargets) {
			outcomes, err := r.verify(ctx, group)
			if err != nil {
				return err
			}
			for i, o := range outcomes {
				t, pass := group[i], o.Report
				if o.Truncated || pass.RepairedKeys+pass.SupersededKeys < uint64(len(o.Corrections)) {
					incomplete = append(incomplete, t)
				}
				before, repaired := differing[t]
				if pass.RepairedKeys > 0 && (!repaired || pass.DifferingKeys < before) {
					differing[t], progress = pass.DifferingKeys, true
				}
				if totals[t] == nil {
					totals[t], r.report.Results = pass, append(r.report.Results, pass)
				} else {
					addPass(totals[t], pass)
				}
			}
		}
		targets = incomplete
	}
	return nil
}

// addPass updates the report of a sink, whose verdict and listed keys remain those of the first comparison.
func addPass(total, pass *weirv1.VerifiedResult) {
	total.DifferingKeys = total.RepairedKeys + pass.DifferingKeys
	total.RepairedKeys += pass.RepairedKeys
	total.SupersededKeys, total.UnprovenKeys, total.Reason, total.Notes = pass.SupersededKeys, pass.UnprovenKeys, pass.Reason, pass.Notes
	total.Differences = total.Differences[:min(uint64(len(total.Differences)), total.DifferingKeys+total.UnprovenKeys)]
}

// splitTransactions puts the deletes first, because an extra row can occupy the key or a unique value of a missing one.
func splitTransactions(all []Correction) (parts [][]Correction) {
	bytes := 0
	for _, extra := range []bool{true, false} {
		for _, c := range all {
			if c.Extra != extra {
				continue
			}
			size := len(c.Key) + len(c.Row)
			if bytes += size; len(parts) == 0 || len(parts[len(parts)-1]) == MaxRepairRows || bytes > MaxRepairBytes {
				parts, bytes = append(parts, nil), size
			}
			parts[len(parts)-1] = append(parts[len(parts)-1], c)
		}
	}
	return parts
}
