package database

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"sync"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/fetchsize"
)

// A snapshot does not survive its connection, so a scan that resumes has a new one. Its position contains a digest of the
// rows that it has returned. It reads that many rows again, and continues only if their digest is the same: its output is then
// exactly that of the new snapshot. The tables that the query had already finished must be unchanged too.

// OnChangeField is the option that selects what happens otherwise.
var OnChangeField = connector.Field{Name: "on_data_lost", Type: connector.Text, Role: connector.RoleTuning, Default: string(connector.FailOnLoss),
	Doc: "What to do if a restart or a lost connection interrupts the scan, which must then continue in a new snapshot.", Choices: []connector.Choice{
		{Name: string(connector.FailOnLoss), Doc: "read the earlier rows again, and fail the job if they have changed"},
		{Name: string(connector.SkipLoss), Doc: "continue, and mark the results as incomplete, because changed rows can be missed or read twice"},
		{Name: string(connector.ResyncOnLoss), Doc: "like fail; accepted because a catalog's options also apply to CDC"}}}

// ErrSnapshotLost is a transient error that a reader must not retry. After the job's restart, all scans share a new snapshot.
var ErrSnapshotLost error = outage.RestartError("the snapshot that the query's tables share was lost with its connection, or the server cannot share it")

// Progress is the part of a scan's position that describes the rows before it.
type Progress struct {
	Read   int64  `json:"read,omitempty"`
	Digest uint64 `json:"digest,omitempty"` // the sum of the rows' hashes
	Query  uint64 `json:"query,omitempty"`  // see Resumption; 0 if there is no digest
	Group  uint64 `json:"group,omitempty"`  // the ScanGroup in which the scan started
}

// Add counts a row.
func (p *Progress) Add(values [][]byte) {
	if p.Read++; p.Query == 0 {
		return
	}
	const multiplier = 0x9e3779b97f4a7c15
	var hash uint64
	for _, v := range values {
		if v != nil {
			hash ^= xxhash.Sum64(v)
		}
		hash = (hash ^ hash>>32 + 1) * multiplier
	}
	p.Digest += hash ^ hash>>32
}

// Resumption checks that a scan can continue in a new snapshot. A nil Resumption checks nothing.
type Resumption struct {
	table string // for messages
	query uint64 // a hash of what the scan selects
	skip  bool
	group *ScanGroup // nil if each reader has its own snapshot
}

// NewResumption returns the Resumption of a scan. query contains everything that determines its rows and their order.
func NewResumption(table string, onChange connector.LostPolicy, group *ScanGroup, query ...any) *Resumption {
	return &Resumption{table: table, query: xxhash.Sum64String(fmt.Sprintf("%v", query)) | 1, skip: onChange == connector.SkipLoss, group: group}
}

// Start returns the progress of a scan that has no position.
func (r *Resumption) Start() (p Progress) {
	if r == nil {
		return p
	}
	if p.Query = r.query; r.group != nil {
		p.Group = r.group.id
	}
	return p
}

// ChecksReconnects reports whether a reader has a new snapshot after it has lost its connection.
func (r *Resumption) ChecksReconnects() bool { return r != nil && r.group == nil }

// Rereads reports whether Check reads the rows before a position again.
func (r *Resumption) Rereads(p Progress) bool { return r != nil && !r.skip && p.Query == r.query }

// Check is called before the first row of a new snapshot. reread reads the first rows of the split, up to the given number,
// and adds them to a Progress. If the result is not nil, the reader reports it as Fetch.Skipped.
func (r *Resumption) Check(ctx context.Context, p *Progress, reread func(rows int64, seen *Progress) error) (*connector.DataLost, error) {
	if !r.Rereads(*p) {
		if r == nil || p.Read == 0 {
			p.Query = r.Start().Query
			return nil, nil
		}
		p.Query = 0 // the digest no longer describes one snapshot
		return &connector.DataLost{Split: r.table, Reason: "the scan has continued in a new snapshot, so rows that changed meanwhile can be missing or duplicated"}, nil
	}
	if err := r.group.checkEnded(ctx, p.Group); err != nil {
		return nil, err
	}
	was, seen := *p, Progress{Query: p.Query, Group: p.Group}
	if err := reread(was.Read, &seen); err != nil || seen == was {
		return nil, err
	}
	return nil, r.changed()
}

func (r *Resumption) changed() error {
	return connector.Unrecoverable(&connector.DataLost{Split: r.table, Scan: true, Reason: "its rows have changed since the scan was interrupted, so the result would mix two snapshots"})
}

// CheckEnded implements connector.SourceHooks.CheckEnded for a source. The split is read only if another scan of its group resumes.
func (r *Resumption) CheckEnded(ctx context.Context, s connector.Source, split connector.Split, end connector.Position) error {
	var p Progress
	if err := json.Unmarshal(end, &p); err != nil {
		return fmt.Errorf("%w: invalid position %s: %w", connector.ErrPermanent, end, err)
	}
	if !r.Rereads(p) || r.group == nil || p.Group == 0 {
		return nil
	}
	return r.group.addEnded(ctx, p.Group, func(ctx context.Context) error {
		reader, err := s.Open(ctx, split, end)
		if err != nil {
			return err
		}
		defer reader.Close()
		f, err := reader.Next(fetchsize.With(ctx, nil))
		if f.Batch != nil {
			f.Batch.Release()
		}
		switch {
		case connector.AtEnd(err):
			return nil
		case err == nil: // the table has more rows
			return r.changed()
		}
		return err
	})
}

// ScanGroup is the set of scans that share a snapshot in one attempt of a job.
type ScanGroup struct {
	id uint64

	// The maps are keyed by Progress.Group, so that a table which a later revision adds does not affect the earlier ones.
	mu      sync.Mutex
	resumed map[uint64]bool
	ended   map[uint64][]func(context.Context) error // the checks that have not passed
}

// NewScanGroup returns an empty group.
func NewScanGroup() *ScanGroup {
	return &ScanGroup{id: rand.Uint64() | 1, resumed: map[uint64]bool{}, ended: map[uint64][]func(context.Context) error{}}
}

// addEnded runs the check of an ended split if a scan has resumed, and otherwise leaves it to the first scan that does.
func (g *ScanGroup) addEnded(ctx context.Context, origin uint64, check func(context.Context) error) error {
	g.mu.Lock()
	g.ended[origin] = append(g.ended[origin], check)
	resumed := g.resumed[origin]
	g.mu.Unlock()
	if !resumed {
		return nil
	}
	return g.checkEnded(ctx, origin)
}

// checkEnded runs the checks concurrently, because a shared snapshot does not wait for scans that start late.
func (g *ScanGroup) checkEnded(ctx context.Context, origin uint64) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	checks := g.ended[origin]
	g.resumed[origin], g.ended[origin] = true, nil
	g.mu.Unlock()
	var running errgroup.Group
	for _, check := range checks {
		running.Go(func() error { return check(ctx) })
	}
	err := running.Wait()
	if err != nil { // the caller may retry
		g.mu.Lock()
		g.ended[origin] = append(g.ended[origin], checks...)
		g.mu.Unlock()
	}
	return err
}
