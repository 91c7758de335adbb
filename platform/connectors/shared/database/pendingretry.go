package database

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/packed"
)

const (
	// The pending rows of a table that one transaction retries. Checkpoints wait for that transaction.
	maxPageRows  = 4096
	maxPageBytes = 4 << 20
	// restartGrace is for how long no row is overdue after a restart, so that the sources can catch up.
	restartGrace = 5 * time.Minute
)

var errSinkChanged = errors.New("the row violated a constraint, and cannot be retried because the sink's columns, key, parallelism or delivery guarantee have changed")

// pendingRow is a row of the pending table.
type pendingRow struct {
	id      string
	overdue bool
	change  *batch.Batch
}

// pendingPage contains the pending rows of a part during one transaction.
type pendingPage struct {
	*part
	progress connector.PendingRows
	more     bool
	rows     []pendingRow
	outdated []pendingRow // see errSinkChanged
}

// RetryPending implements connector.PendingRetrier.
func (s *Sink) RetryPending(ctx context.Context, members []connector.GroupMember, pass *connector.RetryPass) error {
	return s.withParts(ctx, members, func(parts []*part) error {
		pages := make([]pendingPage, len(parts))
		if pass.Members == nil {
			pass.Members = make([]connector.PendingRows, len(parts))
		}
		if err := s.commit(ctx, parts, func(ctx context.Context, parts []*part, how strategy) (bool, error) {
			for i, p := range parts {
				pages[i] = pendingPage{part: p, progress: pass.Members[i]}
				defer pages[i].release()
			}
			return retryPages(ctx, parts, pages, pass, how)
		}); err != nil {
			return err
		}
		pass.Done = true
		for i := range pages {
			pass.Members[i], pass.Done = pages[i].progress, pass.Done && !pages[i].more
		}
		return nil
	})
}

// retryPages is like writeParts for pending rows. It commits only if it has removed any.
func retryPages(ctx context.Context, all []*part, pages []pendingPage, pass *connector.RetryPass, how strategy) (written bool, err error) {
	if err := findPendingTables(ctx, all); err != nil {
		return false, err
	}
	for i := range pages {
		if err := pages[i].load(ctx, pass); err != nil {
			return false, err
		}
	}
	parts := order(all)
	if !pass.Expire { // the children that were pending before an overdue delete are overdue too
		err = findPendingChildren(ctx, all)
	}
	if err == nil {
		err = probeIdleTables(ctx, all)
	}
	if err == nil {
		err = writeChanges(ctx, parts, how)
	}
	if err == nil {
		err = checkForeignKeys(ctx, all)
	}
	if err == nil {
		err = resolveConflicts(ctx, parts)
	}
	for i := 0; i < len(pages) && err == nil; i++ {
		err = pages[i].settle(ctx, pass.Expire)
		written = written || pages[i].progress.Resolved > pass.Members[i].Resolved
	}
	if err != nil || !written {
		return false, err
	}
	return true, failpoint.Hit(failpoint.SinkChunkPublished)
}

// overdueUntil returns the highest value of the column since that is overdue.
func (s *Sink) overdueUntil(pass *connector.RetryPass) int64 {
	switch {
	case pass.Final || !s.postpones():
		return math.MaxInt64
	case pass.Uptime < min(s.cfg.ConflictTimeout, restartGrace):
		return 0
	}
	return pass.Now.Add(-s.cfg.ConflictTimeout).UnixMilli()
}

// load locks the next rows, and makes them the part's transaction.
func (p *pendingPage) load(ctx context.Context, pass *connector.RetryPass) error {
	s := p.sink
	if p.transactions, p.unpublished = nil, (changeSet{sink: s}); !s.pending.usable {
		return nil
	}
	until := s.overdueUntil(pass)
	from := s.fromPending() + " AND id > '" + p.progress.After + "'"
	if pass.Expire {
		from += fmt.Sprint(" AND since <= ", until)
	}
	sizes, err := s.pending.Query(ctx, fmt.Sprint("SELECT OCTET_LENGTH(chunk)", from, " ORDER BY id LIMIT ", maxPageRows+1))
	if err != nil || len(sizes) == 0 {
		return err
	}
	count := 0
	for bytes := 0; count < min(len(sizes), maxPageRows) && bytes < maxPageBytes; count++ {
		size, _ := strconv.Atoi(string(sizes[count][0]))
		bytes += size
	}
	p.more = count < len(sizes)
	stored, err := s.pending.Query(ctx, fmt.Sprint("SELECT id, since, chunk", from, " ORDER BY id LIMIT ", count, " FOR UPDATE"))
	if err != nil {
		return err
	}
	for _, values := range stored {
		if err := p.add(values, until); err != nil {
			return connector.Permanentf(err, "invalid row %q in table %s: %v; delete the row", values[0], s.pending.PendingTable(), err)
		}
	}
	return p.prepare(ctx)
}

// add decodes the columns id, since and chunk.
func (p *pendingPage) add(values [][]byte, overdueUntil int64) error {
	_, invalidID := hex.AppendDecode(nil, values[0]) // it becomes part of statements
	since, invalidTime := strconv.ParseInt(string(values[1]), 10, 64)
	chunk, err := base64.StdEncoding.AppendDecode(nil, values[2])
	if err := errors.Join(invalidID, invalidTime, err); err != nil {
		return err
	}
	b, err := rowbuffer.DecodeChanges(chunk)
	if err != nil {
		return err
	}
	if b.Len() != 1 {
		defer b.Release()
		return fmt.Errorf("expected one change, found %d", b.Len())
	}
	row := pendingRow{id: string(values[0]), overdue: since <= overdueUntil, change: b}
	if p.progress.After = row.id; p.sink.isNewest(row) {
		p.rows = append(p.rows, row)
	} else {
		p.outdated = append(p.outdated, row)
	}
	return nil
}

// isNewest reports whether a later change of a row's key would have removed the row.
func (s *Sink) isNewest(row pendingRow) bool {
	if !s.cfg.Grouped || !row.change.Schema.Equal(s.cfg.Schema) {
		return false
	}
	if len(s.cfg.Key) == 0 {
		return kindOf(row.change, 0) == upserts
	}
	ids, err := s.pendingIDs(row.change, []int32{0})
	return err == nil && ids[0] == row.id
}

func (p *pendingPage) prepare(ctx context.Context) error {
	if len(p.rows) == 0 {
		return nil
	}
	w := &writer{sink: p.sink, rows: batch.NewBuilder(p.sink.cfg.Schema)}
	for _, row := range p.rows {
		if err := w.Write(row.change); err != nil {
			return err
		}
	}
	if err := w.seal(); err != nil {
		return err
	}
	p.transactions = []connector.Transaction{{Chunks: w.chunks}}
	p.unpublished.transactions = p.transactions
	return p.unpublished.index(ctx, maxIndexedKeys)
}

// settle removes the rows that were written or are rejected permanently.
func (p *pendingPage) settle(ctx context.Context, expire bool) error {
	if expire {
		p.invalid, p.waiting = p.rejected(), nil
	}
	var resolved []string
	count := func(row pendingRow, remains bool) {
		all, overdue := &p.progress.Remaining, &p.progress.Overdue
		if !remains {
			all, overdue, resolved = &p.progress.Resolved, &p.progress.ResolvedOverdue, append(resolved, row.id)
		}
		if *all++; row.overdue {
			*overdue++
		}
	}
	// The waiting rows are copies, so only their values identify them.
	codec, waiting := packed.New(p.sink.cfg.Schema), map[string]int{}
	for _, row := range p.waiting {
		waiting[string(codec.Append(nil, row.Of.Columns, row.Row))]++
		p.progress.Reason = row.Why.Error()
	}
	for _, row := range p.rows {
		values := string(codec.Append(nil, row.change.Columns, 0))
		count(row, waiting[values] > 0)
		waiting[values]--
	}
	outdated := &connector.Refused{Unordered: true}
	for _, row := range p.outdated { // until they expire, a backfill can supersede them
		if count(row, !expire); expire {
			outdated.Rows = append(outdated.Rows, connector.RefusedRow{Of: row.change, Why: errSinkChanged})
		}
		p.progress.Reason = errSinkChanged.Error()
	}
	for _, refused := range []*connector.Refused{{Rows: p.invalid}, outdated} {
		if len(refused.Rows) > 0 {
			if err := p.reject(refused); err != nil {
				return err
			}
		}
	}
	return p.sink.removePending(ctx, resolved)
}

func (p *pendingPage) release() {
	for _, row := range slices.Concat(p.rows, p.outdated) {
		row.change.Release()
	}
}
