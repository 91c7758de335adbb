// Package match is the native operator for MATCH_RECOGNIZE. It advances all partial matches
// together. The first to complete is emitted, and determines where the next match can start.
package match

import (
	"encoding/json"
	"fmt"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/engine/operator/support/eventtimebuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// The state IDs. The first two belong to the event-time buffer.
const (
	rowsWaiting state.ID = iota
	nextNumber
	rows // the rows that belong to a run
	runs
)

// Operator matches a pattern in one input.
type Operator struct {
	*compiled
	ctx     *operator.Context
	config  Config
	queue   *eventtimebuffer.Queue
	refs    *batch.Builder
	out     *batch.Builder
	keys    []int
	columns []int // by reference

	conditions []condition       // by variable
	tracked    []*reference      // those that conditions read from earlier rows
	neverNull  []bool            // by tracked reference
	live       map[string][]bool // see appendState
	initial    []run             // the runs of a start before its first row
	loops      []*loop           // by element, or nil

	measured            []*reference
	measureSources      []int // by reference: an index of measured, or unused
	lastRow, skipTarget int   // indexes of measured

	cache     cache
	partition *partition // the one whose rows are being processed
	growth    int64      // the memory that is reserved for it outside the cache
	rows      rowReader
	row       int       // the number of the current row
	ofRow     []*digest // its digests, by tracked reference
	failure   string    // the error of a condition for the current row

	stepper    stepper
	walk       walk
	serial     int
	steps      int
	selected   [8]int32
	aggregated aggfunc.Rows
	encoded    []byte
}

// New returns the operator.
func New() *Operator { return &Operator{} }

// Steps returns a measure of the work so far that does not depend on the machine.
func (o *Operator) Steps() int { return o.steps }

// Open binds the configuration to the input.
func (o *Operator) Open(ctx *operator.Context) error {
	o.ctx = ctx
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	var err error
	if o.queue, err = eventtimebuffer.New(ctx, eventtimebuffer.Options{Time: o.config.Time, Then: o.config.Order, Rows: rowsWaiting, Next: nextNumber}); err != nil {
		return err
	}
	in := ctx.Inputs[0]
	out, refs, err := o.config.build(in, ctx.Key[0])
	if err != nil {
		return err
	}
	if o.compiled, err = o.config.compile(refs); err != nil {
		return err
	}
	o.refs, o.out = batch.NewBuilder(refs), batch.NewBuilder(out)
	o.rows = rowReader{backend: ctx.State, format: o.queue.Format, builder: batch.NewBuilder(in), memory: eventtimebuffer.NewReader(ctx), time: in.Index(o.config.Time)}
	o.cache = cache{account: ctx.Memory, partitions: map[string]*partition{}}
	o.stepper = stepper{states: map[string]int{}, cohorts: map[string]int{}}
	for _, k := range ctx.Key[0][o.config.Hidden:] {
		o.keys = append(o.keys, in.Index(k))
	}
	for _, r := range o.config.References {
		o.columns = append(o.columns, in.Index(r.Column))
	}
	if err := o.bindConditions(in); err != nil {
		return err
	}
	o.bindLiveness(in)
	o.bindLoops(refs)
	return o.bindMeasures(in)
}

// Process buffers rows until the watermark passes them.
func (o *Operator) Process(_ int, b *batch.Batch) error { return o.queue.Put(b) }

// release advances the pattern over the due rows of a key.
func (o *Operator) release(slot state.Slot) error {
	defer o.rows.close()
	s, fresh := o.ctx.State, o.queue.Take(o.rows.memory, slot)
	if len(fresh) == 0 && !o.config.timesOut() {
		if o.config.Within > 0 && o.queue.Expire(slot, rows, o.config.Within) {
			key, _ := s.Key(slot)
			o.cache.remove(key)
			s.Clear(slot, runs)
		}
		return nil
	}
	if err := o.load(slot, fresh); err != nil || len(o.partition.keys)+len(fresh) == 0 {
		return err
	}
	p := o.partition
	for i := range fresh {
		if err := o.process(p.end() + i); err != nil {
			return err
		}
	}
	if o.config.timesOut() {
		if err := o.expire(o.queue.Passed()); err != nil {
			return err
		}
		if first := p.oldest(); first != nil {
			s.SetTimer(slot, state.Timer{Kind: state.EventTime, Time: o.deadline(first)})
		}
	} else if o.config.Within > 0 && p.oldest() != nil {
		o.queue.ScheduleExpiry(slot, &fresh[len(fresh)-1], o.config.Within)
	}
	return o.keep(slot, fresh)
}

// load makes the partition of a key the current one.
func (o *Operator) load(slot state.Slot, fresh []eventtimebuffer.Entry) error {
	key, _ := o.ctx.State.Key(slot)
	if o.partition = o.cache.partitions[string(key)]; o.partition != nil {
		o.rows.open(slot, o.partition, nil, fresh)
		return nil
	}
	stored := o.rows.memory.Read(slot, rows, nil)
	o.partition = &partition{}
	for _, e := range stored {
		o.partition.keys = append(o.partition.keys, e.Key)
	}
	o.rows.open(slot, o.partition, stored, fresh)
	encoded, _ := o.ctx.State.Get(slot, runs)
	return o.loadRuns(encoded)
}

// keep stores the rows of the current partition's runs, and stores or caches the runs.
func (o *Operator) keep(slot state.Slot, fresh []eventtimebuffer.Entry) error {
	s, p := o.ctx.State, o.partition
	first := p.end() + len(fresh)
	if oldest := p.oldest(); oldest != nil {
		first = oldest.row
	}
	obsolete := min(first, p.end()) - p.first
	for _, key := range p.keys[:obsolete] {
		s.DeleteEntry(slot, rows, key)
	}
	fresh = fresh[max(first-p.end(), 0):]
	p.first, p.keys = first, p.keys[obsolete:]
	for _, e := range fresh {
		if err := s.PutEntry(slot, rows, e.Key, e.Row); err != nil {
			return fmt.Errorf("cannot store a MATCH_RECOGNIZE row: %w", err)
		}
		p.keys = append(p.keys, e.Key)
	}
	if o.partition = nil; o.growth > 0 {
		o.ctx.Memory.Release(o.growth)
		o.growth = 0
	}
	if key, hash := s.Key(slot); o.cache.put(key, hash, p) {
		return nil
	}
	if len(p.keys) > 0 {
		return o.storeRuns(slot, p)
	}
	s.Clear(slot, runs)
	o.queue.Forget(slot)
	return nil
}

func (o *Operator) flush() error {
	return operator.Flush(o.ctx.Output, o.out)
}

// Watermark processes the rows that it has passed, and forwards the watermark.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	return o.queue.Watermark(input, w, o.release, o.flush)
}

// Timers does nothing.
func (o *Operator) Timers(int64) error { return nil }

// Barrier snapshots the buffered rows and the partial matches.
func (o *Operator) Barrier(element.Barrier) (operator.Snapshot, error) {
	if err := o.writeCache(); err != nil {
		return operator.Snapshot{}, err
	}
	return o.queue.Snapshot(), nil
}

// EndOfInput does nothing, because the final watermark emitted all results.
func (o *Operator) EndOfInput(int) error { return nil }

// Close does nothing.
func (o *Operator) Close() error { return nil }

// DefersRows implements operator.RowDeferrer.
func (o *Operator) DefersRows() bool { return !o.queue.AtEnd() }
