package catalog

import (
	"slices"
	"strings"
)

// This file contains every rule of Apply that differs between formats. A Raft log can begin in any earlier format, and
// its entries must have the results that they had when they were written. A leader raises the catalog to PreviousFormat
// before it writes anything, so the rules below that format apply only to old entries.

// Outdated reports whether the catalog is older than PreviousFormat, so that no leader of this release has used it yet.
func (s Settings) Outdated() bool { return s.Level < PreviousFormat }

// Upgraded reports whether the cluster was created by a release that did not claim its object store or mark its streams.
func (s Settings) Upgraded() bool { return s.CreatedLevel == 0 }

// keepsRevisions reports whether the catalog has a revision history.
func (s Settings) keepsRevisions() bool { return s.Level >= 16 }

// keepsCheckpointRevision reports whether the history keeps the revision that wrote a pipeline's last checkpoint.
func (s Settings) keepsCheckpointRevision() bool { return s.Level >= 21 }

// restartsAtCutover reports whether a backfill that has finished runs again with its final graph.
func (s Settings) restartsAtCutover() bool { return s.Level >= 22 }

// restartsWhenOutdated reports whether a job that finishes runs again if it has been changed in the meantime.
func (s Settings) restartsWhenOutdated() bool { return s.Level >= 48 }

// staysAtRest reports whether a job without tasks cannot start after its pipeline was stopped.
func (s Settings) staysAtRest() bool { return s.Level >= 48 }

// recordsOrigins reports whether a backfill sets Pipeline.Origin.
func (s Settings) recordsOrigins() bool { return s.Level >= 48 }

// leavesCheckpointLog reports whether a job without tasks switches to the bucket's copy of its last checkpoint.
func (s Settings) leavesCheckpointLog() bool { return s.Level >= 32 }

// recordsOwnership reports whether the catalog stores its initial format, its store claims and its deleted pipelines.
func (s Settings) recordsOwnership() bool { return s.Level >= 33 }

// recordsDivergences reports whether pipelines record their divergences, restores and resumes after a user error.
func (s Settings) recordsDivergences() bool { return s.Level >= 37 }

// reservationLimit returns how many checkpoint IDs can be reserved at once.
func (s Settings) reservationLimit() uint64 {
	if s.Level < 36 {
		return 1 << 20
	}
	return MaxReservation
}

// checkTopicName is like checkName, but accepts dots between other characters.
func (s Settings) checkTopicName(name string) error {
	parts := strings.Split(name, ".")
	if s.Level >= 47 && !slices.Contains(parts, "") && checkName("topic", strings.Join(parts, "_")) == nil {
		return nil
	}
	return checkName("topic", name)
}
