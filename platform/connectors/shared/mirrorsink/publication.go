package mirrorsink

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

// position identifies an event that has no rows. Only those are counted, because OmitRows changes the number of the others.
type position struct {
	Checkpoint uint64 `json:"checkpoint"`
	Event      int    `json:"event"`
}

func (p position) before(other position) bool {
	return cmp.Or(cmp.Compare(p.Checkpoint, other.Checkpoint), p.Event-other.Event) < 0
}

// progress is what the destination has committed.
type progress struct {
	checkpoint uint64
	resume     position // in a later checkpoint; see commitPartially
}

// publication is one attempt to apply the transactions of a writer.
type publication struct {
	*Sink
	writer  string
	spilled bool // reject can be called repeatedly, and must be to bound the memory
	reject  func(rows *connector.Refused, end position) error

	committed progress
	at        position
	dirty     map[*table]bool // their states must be saved
	altered   int             // tables, in the open transaction

	pending      []*table // with rows
	pendingBytes int
	truncated    []*table // by the directly preceding events
	swept        []*table
	rejected     []connector.RefusedRow
}

func (p *publication) run(ctx context.Context, all []connector.Transaction) (err error) {
	if p.committed, err = p.begin(ctx); err != nil && ctx.Err() == nil { // the connection or the metadata tables may be gone
		p.session.Close()
		p.committed, err = p.begin(ctx)
	}
	if err == nil {
		err = p.checkPrevious(ctx, all[0])
	}
	if err == nil && (p.tables == nil || p.committed != progress{checkpoint: p.asOf}) {
		p.asOf, err = p.committed.checkpoint, p.loadTables(ctx, p.writer)
	}
	if err != nil {
		return err
	}
	last := all[len(all)-1].Checkpoint
	if last <= p.committed.checkpoint {
		return p.session.Run(ctx, "ROLLBACK")
	}
	for _, t := range all {
		if err := p.applyTransaction(ctx, t); err != nil {
			return err
		}
	}
	p.at.Event++
	return p.commit(ctx, func() error { return p.saveMark(ctx, last) })
}

func (p *publication) marksTable() string {
	name, _ := p.cfg.Marks.Quoted(p.dialect.Quote) // it was checked
	return name
}

// resumeRow is the name under which StateTable contains progress.resume.
func (p *publication) resumeRow() string { return reservedPrefix + p.writer }

func (p *publication) begin(ctx context.Context) (found progress, _ error) {
	if err := p.session.Open(ctx); err != nil {
		return found, err
	}
	if err := p.session.Begin(ctx); err != nil {
		return found, err
	}
	rows, err := p.session.Query(ctx, fmt.Sprintf("SELECT (SELECT checkpoint FROM %s WHERE writer = %s), (SELECT state FROM %s WHERE table_name = %s)",
		p.marksTable(), p.dialect.Literal(p.writer), p.qualified(StateTable), p.dialect.Literal(p.resumeRow())))
	if err == nil && len(rows[0][0]) > 0 {
		found.checkpoint, err = strconv.ParseUint(string(rows[0][0]), 10, 64)
	}
	if err == nil && len(rows[0][1]) > 0 {
		err = json.Unmarshal(rows[0][1], &found.resume)
	}
	return found, err
}

var errConcurrentWriter = fmt.Errorf("another connection is publishing the same checkpoint: %w", database.ErrTransactionConflict)

// checkPrevious returns an error if the destination was rolled back.
func (p *publication) checkPrevious(ctx context.Context, first connector.Transaction) error {
	expected := first.Previous
	if first.Republished && len(expected) == 0 {
		expected = first.Marks // the mark may have been deleted without the output
	}
	if !slices.ContainsFunc(expected, func(m connector.Mark) bool {
		return m.Writer.String() == p.writer && m.Checkpoint > p.committed.checkpoint
	}) {
		return nil
	}
	p.session.Close()
	return cmp.Or(p.marks.CheckMarks(ctx, expected), errConcurrentWriter)
}

func (p *publication) applyTransaction(ctx context.Context, t connector.Transaction) error {
	if t.Checkpoint <= p.committed.checkpoint {
		return nil
	}
	t, err := t.Loaded(ctx)
	if err != nil {
		return err
	}
	p.at = position{Checkpoint: t.Checkpoint}
	return eachEvent(&p.decoder, t.Chunks, func(e mirror.Event) error {
		if e.Rows == nil {
			p.at.Event++
		}
		// The source has metadata tables if it is the destination of another pipeline.
		name := e.Table.Name
		if p.at.before(p.committed.resume) || strings.HasPrefix(name, reservedPrefix) || p.qualified(name) == p.marksTable() {
			return nil
		}
		if p.tables[name] == nil {
			p.tables[name] = &table{name: name}
		}
		return p.apply(ctx, p.tables[name], e)
	})
}

func (p *publication) apply(ctx context.Context, t *table, e mirror.Event) error {
	if admitted, err := p.admit(ctx, t, e.Action); !admitted {
		return err
	}
	if err := p.prepareFor(ctx, t, e.Action); err != nil {
		return err
	}
	switch {
	case e.Action == mirror.Mark:
		return p.stopOn(ctx, t, p.mark(ctx, t, e.Table))
	case e.Action == mirror.Drop:
		return p.stopOn(ctx, t, p.drop(ctx, t))
	case t.Stopped != "":
	case !slices.Equal(t.Columns, e.Table.Columns) || !slices.Equal(t.Key, e.Table.Key):
		return p.stop(ctx, t, "the destination has no snapshot of the table's current definition")
	case e.Action == mirror.Relax:
		return p.stopOn(ctx, t, p.relax(ctx, t, e.Rules))
	case e.Action == mirror.Sweep:
		p.swept = append(p.swept, t)
	case e.Action == mirror.Truncate:
		p.truncated = append(p.truncated, t)
	default:
		return p.collect(ctx, t, e)
	}
	return nil
}

// maxAlteredTables bounds the DDL of a transaction, whose locks would otherwise exhaust the server's lock table.
const maxAlteredTables = 200

// prepareFor does the postponed work that must precede an event.
func (p *publication) prepareFor(ctx context.Context, t *table, action mirror.Action) error {
	switch {
	case action == mirror.Change || action == mirror.Keep || action == mirror.Sweep:
	case action != mirror.Truncate && p.altered >= maxAlteredTables:
		return p.commitPartially(ctx, func() error { return nil })
	case t.hasRows() || slices.Contains(p.swept, t):
		if action == mirror.Truncate { // it may belong to the same statement as the preceding ones
			return p.flush(ctx, false)
		}
		return p.settle(ctx)
	case action == mirror.Truncate:
		return nil
	}
	return p.childrenFirst(ctx, &p.truncated, p.truncate)
}

// settle does all postponed work. Sweeps are postponed so that the snapshots of related tables can be written together.
func (p *publication) settle(ctx context.Context) error {
	err := p.childrenFirst(ctx, &p.truncated, p.truncate)
	if err == nil && len(p.swept) > 0 {
		if err = p.flush(ctx, true); err == nil {
			err = p.childrenFirst(ctx, &p.swept, p.sweep)
		}
	}
	if err != nil {
		return err
	}
	return p.flush(ctx, false)
}

func (p *publication) saveMark(ctx context.Context, checkpoint uint64) error {
	if resume := p.committed.resume; resume.Checkpoint > 0 && resume.Checkpoint <= checkpoint {
		if err := p.forget(ctx, StateTable, p.resumeRow()); err != nil {
			return err
		}
	}
	p.asOf = checkpoint
	return p.session.Queue(ctx, fmt.Sprintf("INSERT INTO %s (writer, checkpoint) VALUES (%s, %d) %s",
		p.marksTable(), p.dialect.Literal(p.writer), checkpoint, p.dialect.Upsert("writer", "checkpoint")))
}

func (p *publication) commit(ctx context.Context, saveProgress func() error) error {
	if err := p.settle(ctx); err != nil {
		return err
	}
	if err := p.reportRejected(); err != nil {
		return err
	}
	for t := range p.dirty {
		if err := p.saveState(ctx, t.name, t.tableState); err != nil {
			return err
		}
	}
	if err := cmp.Or(saveProgress(), failpoint.Hit(failpoint.SinkChunkPublished)); err != nil {
		return err
	}
	if err := p.session.Run(ctx, "COMMIT"); err != nil {
		return err
	}
	if p.altered = 0; len(p.dirty) > 0 {
		p.updateStale(p.writer)
		clear(p.dirty)
	}
	return failpoint.Hit(failpoint.SinkAckLost)
}

// commitPartially commits everything before the current event, calls between, and starts the next transaction. A later attempt
// resumes at the current event.
func (p *publication) commitPartially(ctx context.Context, between func() error) error {
	if err := p.commit(ctx, func() error { return p.saveState(ctx, p.resumeRow(), p.at) }); err != nil {
		return err
	}
	p.committed.resume = p.at
	failed := between()
	if failed != nil && !isTableError(failed) {
		return failed
	}
	found, err := p.begin(ctx)
	if err == nil && found != p.committed {
		err = errConcurrentWriter
	}
	return cmp.Or(err, failpoint.Hit(failpoint.SinkChunkPublished), failed)
}

func (p *publication) reportRejected() error {
	if len(p.rejected) == 0 {
		return nil
	}
	refused := &connector.Refused{Rows: p.rejected}
	if p.rejected = nil; !p.spilled && p.committed.resume.Checkpoint == 0 {
		refused.NewestIn = p.at.Checkpoint
	}
	return p.reject(refused, p.at)
}
