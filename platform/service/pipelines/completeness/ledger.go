package completeness

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"

	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
	"github.com/weirstream/weir/platform/store/blob"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// keptLedgers is the number of stored versions. The older ones make the write of a former leader fail.
const keptLedgers = 4

// ledger records which omissions were repaired or acknowledged. Its versions are numbered objects, which are deleted with
// the pipeline's checkpoints.
type ledger struct {
	Operators map[string]settled `json:"operators,omitempty"`
	// Handled prevents that a dead letter is added to Operators twice.
	Handled deadletters.Handled `json:"handled"`
	// Cutover is the time at which the pipeline replaced another one as its backfill.
	Cutover int64 `json:"cutover,omitempty"`
	// Repaired contains the value of catalog.Pipeline.Divergences at which a sink was repaired, by operator ID.
	Repaired map[string]uint64 `json:"repaired,omitempty"`
	// AcceptedSpec is the pipeline file whose lack of a backfill was acknowledged.
	AcceptedSpec catalog.Digest `json:"accepted_spec,omitzero"`
	// AcceptedDivergences is the acknowledged value of catalog.Pipeline.Divergences.
	AcceptedDivergences uint64 `json:"accepted_divergences,omitempty"`

	number uint64 // 0 if none is stored
}

// settled is the part of an operator's counts that is no longer reported.
type settled struct {
	Letters uint64 `json:"letters,omitempty"`
	Late    uint64 `json:"late,omitempty"`
	Gaps    uint64 `json:"gaps,omitempty"`
	Skipped uint64 `json:"skipped,omitempty"`
	// Since is not before the start of the counts. Counts that start later belong to a restart without that state.
	Since int64 `json:"since"`
}

// of returns the settled part of an entry. The ledger can be nil.
func (l *ledger) of(operator string, e omissions.Entry) settled {
	s := settled{Since: e.Since}
	if l != nil && l.Operators[operator].Since >= e.Since {
		s = l.Operators[operator]
	}
	if s.Gaps = max(s.Gaps, e.RepairedGaps); e.RepairedGaps == e.Gaps {
		s.Skipped = max(s.Skipped, e.Skipped)
	}
	return s
}

func ledgerPrefix(uid string) string { return uid + "/ledger/" }

func ledgerName(uid string, number uint64) string {
	return fmt.Sprintf("%s%020d", ledgerPrefix(uid), number)
}

// readLedger returns the newest version, which can be the cached one.
func readLedger(ctx context.Context, store blob.Store, uid string, cached *ledger) (*ledger, error) {
	l := &ledger{}
	for info, err := range store.List(ctx, ledgerPrefix(uid)) {
		if err != nil {
			return nil, fmt.Errorf("list acknowledgements: %w", err)
		}
		if number, err := strconv.ParseUint(path.Base(info.Name), 10, 64); err == nil {
			l.number = max(l.number, number)
		}
	}
	if cached != nil && cached.number == l.number {
		return cached, nil
	}
	if l.number == 0 {
		return l, nil
	}
	data, err := blob.ReadRange(ctx, store, ledgerName(uid, l.number), 0, -1)
	if err == nil {
		err = json.Unmarshal(data, l)
	}
	if err != nil {
		return nil, fmt.Errorf("read acknowledgements: %w", err)
	}
	return l, nil
}

// write stores the next version. It returns catalog.ErrConflict if another process has done so first.
func (l *ledger) write(ctx context.Context, store blob.Store, uid string) error {
	l.number++
	data, err := json.Marshal(l)
	if err == nil {
		_, err = store.Put(ctx, ledgerName(uid, l.number), bytes.NewReader(data))
	}
	if errors.Is(err, blob.ErrExists) {
		err = catalog.ErrConflict
	}
	if err != nil {
		return fmt.Errorf("store acknowledgements: %w", err)
	}
	if l.number > keptLedgers {
		_ = store.Delete(ctx, ledgerName(uid, l.number-keptLedgers)) // a leftover is deleted with the pipeline
	}
	return nil
}
