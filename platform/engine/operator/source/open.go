package source

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/connectors/shared/readahead"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/record/timeprecision"
	"github.com/weirstream/weir/platform/record/valuerange"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// Open opens a reader for every split of the task and starts to read.
func (o *Operator) Open(ctx *operator.Context) (err error) {
	o.ctx, o.column, o.picker = ctx, -1, ctx.Tracer.Picker()
	if err := json.Unmarshal(ctx.Config, &o.config); err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if ctx.CatchesUp || ctx.LoadsBroadcast {
		o.catchUpSince = ctx.Clock()
	}
	o.startRecorder()
	o.upserts = keyOption(o.config.Options) != ""
	rows := ctx.Outputs[Rows]
	if o.versionKey, err = keyColumns(rows, o.config.VersionKey); err != nil {
		return err
	}
	if o.precision, err = timeprecision.New(o.config.Precisions, rows); err != nil {
		return err
	}
	if name := o.config.EventTime; name != "" {
		if o.column = rows.Index(name); o.column < 0 {
			return fmt.Errorf("event time column %q not found; the source has the columns %v", name, rows.Names())
		}
		if t := rows.Fields[o.column].Type; t.Kind != schema.Timestamp {
			return fmt.Errorf("event time column %q has type %s, expected timestamp", name, t)
		}
	}
	if o.config.Declared != nil {
		var err error
		if o.declared, err = newDeclared(o.config.Declared, rows); err != nil {
			return err
		}
	}
	if o.config.DeadLetters {
		o.dead = deadletter.NewWriter(ctx.Identity, DeadLetters, ctx.Output)
	}
	who := connector.Caller{PipelineUID: ctx.PipelineUID, Follows: ctx.Tracer != nil, Scope: ctx.Scope, ForwardsRetractions: o.config.ForwardsRetractions}
	background, stop := ctx.Life(connector.WithRetryListener(connector.For(context.Background(), who), ctx.Meter.Hear))
	o.life, o.stop, o.readAhead = background, stop, readahead.New(ctx.Memory)
	defer func() { err = operator.UnlessCanceled(background, err) }()
	answer := operator.NewWait(ctx.Meter, "waiting for a response")
	answer.Begin()
	defer answer.End()
	if o.config.Stored != nil {
		o.source = &storedSource{config: &o.config, store: o.deps.Checkpoints, columns: rows}
	} else if o.source, err = o.deps.Open(connector.WithWarningListener(background, warningListener(ctx)), o.config.Connector, o.config.Options, rows); err != nil {
		return fmt.Errorf("open source: %w", err)
	}
	if o.placeholders, err = o.newPlaceholderGuard(); err != nil {
		return err
	}
	if o.redelivery, err = o.newRedelivery(); err != nil {
		return err
	}
	if o.guard, err = o.newRowGuard(); err != nil {
		return err
	}
	if s, ok := o.source.(valuerange.Restricter); ok && len(o.config.Ranges) > 0 {
		s.Restrict(o.config.Ranges)
	}
	if own := o.hooks().Own; own != nil {
		own(connector.Owner(ctx.PipelineUID, cmp.Or(o.config.SharedLog, ctx.Identity.Operator)))
	}
	o.requestResync()
	if err := o.hold(background); err != nil {
		return err
	}
	if join := o.hooks().Join; join != nil && ctx.Parallelism > 1 {
		if err := join(fmt.Sprintf("%s/%s/%d", ctx.PipelineUID, ctx.Identity.Operator, ctx.Attempt)); err != nil {
			return err
		}
	}
	if err := o.openSplits(background); err != nil {
		return err
	}
	o.writers = newWriterHold(o)
	return nil
}

// warningListener returns a function that shows a warning in the pipeline's status, and logs the first one.
func warningListener(ctx *operator.Context) func(string) {
	var logged sync.Once
	return func(warning string) {
		ctx.Meter.Problem.Store(&operator.Problem{Text: warning, Micros: time.Now().UnixMicro()})
		logged.Do(func() { ctx.Log.Warn(warning) })
	}
}

// hooks returns the hooks of the source. They are not cached, because Restrict can replace the value that they call.
func (o *Operator) hooks() connector.SourceHooks { return connector.SourceHooksOf(o.source) }

// owns reports whether this task reads a split, which is the ith of its source.
func (o *Operator) owns(i int, s connector.Split) bool {
	if assigner := o.hooks().Assigner; assigner != nil {
		return assigner.Assign(s, o.ctx.Parallelism) == o.ctx.Task
	}
	return i%o.ctx.Parallelism == o.ctx.Task
}

// openSplits opens the splits of this task at their positions in the checkpoint.
func (o *Operator) openSplits(ctx context.Context) error {
	restored := make(map[string]progress)
	for _, item := range o.ctx.Restored {
		if item.Kind != snapshot.KindSplit {
			continue
		}
		p, err := readProgress(item)
		if err != nil {
			return fmt.Errorf("cannot restore split %s: %w", item.Key, err)
		}
		restored[item.Key] = p
	}
	if assigner := o.hooks().Assigner; assigner != nil {
		o.setAsideExcluded(assigner, restored)
		assigner.Restore(slices.Sorted(maps.Keys(restored)))
	}
	all, err := o.source.Splits(ctx)
	if err != nil {
		return fmt.Errorf("list splits: %w", err)
	}
	all = o.seal(all, restored)
	deleted := o.deletedFile(all, restored)
	o.settle(ctx, restored)
	for i, s := range all {
		if !o.owns(i, s) {
			continue
		}
		own := &split{id: s.ID, meter: o.ctx.Meter, lagEvery: cmp.Or(o.deps.LagEvery, DefaultLagEvery), progress: progress{Watermark: element.MinTime}}
		if p, ok := restored[s.ID]; ok {
			own.progress = p
			own.Idle = p.Idle && !o.config.StartActive
		}
		if o.startPairing(own); own.Updates != nil {
			if err := own.pending.restore(own.Updates); err != nil {
				return fmt.Errorf("restore the waiting update-before rows of split %s: %w", s.ID, err)
			}
		}
		own.Loss = cmp.Or(own.Loss, deleted)
		o.resetArrival(own)
		o.splits = append(o.splits, own)
	}
	o.idleness = newIdleness(o, restored)
	o.merger = element.NewMerger(len(o.splits))
	o.passed = o.merger.Current()
	for i, s := range o.splits {
		if s.Ended {
			o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: element.Finished})
			continue
		}
		if s.Idle {
			s.drainedAt = o.ctx.Clock()
		}
		o.merger.Update(i, element.Watermark{Time: s.Watermark, Status: s.status()})
	}
	if o.config.SharedLog == "" { // otherwise the leader does both
		if err := o.openReaders(ctx); err != nil {
			return err
		}
		if !o.deps.Replayed {
			o.inform = newInformer(ctx, o.source, o.ctx.Log)
		}
	}
	o.growth.start(ctx, o, len(all))
	o.ctx.Meter.LagKnown.Store(true)
	o.ctx.Wake()
	return nil
}

// openAtOnce is the number of splits that are opened concurrently.
const openAtOnce = 16

// openReaders starts reading all splits that have not ended.
func (o *Operator) openReaders(ctx context.Context) error {
	hooks, most := o.hooks(), 1
	if hooks.ConcurrentOpen {
		most = openAtOnce
	}
	readers, errs := make([]connector.Reader, len(o.splits)), make([]error, len(o.splits))
	var opening sync.WaitGroup
	places := make(chan struct{}, most)
	for i, s := range o.splits {
		if hooks.CheckEnded != nil && s.Ended && s.Position != nil {
			errs[i] = hooks.CheckEnded(ctx, connector.Split{ID: s.id}, s.Position)
		}
		if o.skips(s) {
			continue
		}
		places <- struct{}{}
		opening.Go(func() {
			defer func() { <-places }()
			errs[i] = panics.Catch(func() (err error) {
				readers[i], err = o.source.Open(o.watchKeys(ctx, s), connector.Split{ID: s.id}, s.Position)
				return err
			})
		})
	}
	opening.Wait()
	for i, s := range o.splits {
		r := readers[i]
		if r == nil || errs[i] != nil {
			continue
		}
		if s.Position == nil {
			s.Position = r.Position()
		}
		s.filter = o.newFilter(s, r)
		if o.deps.Replayed {
			s.reader = r
			continue
		}
		s.start(o.watchKeys(ctx, s), r, o.readAhead, &o.fetchRows, o.ctx.Wake) // even if another reader fails; it stops with the operator
	}
	return cmp.Or(errs...) // the other errors are the same
}

// settle reconciles the positions of all splits together. A task is restored with the positions of the other tasks too.
func (o *Operator) settle(ctx context.Context, restored map[string]progress) {
	settle := o.hooks().Settle
	if settle == nil {
		return
	}
	at := make(map[string]connector.Position, len(restored))
	for id, p := range restored {
		if p.Position != nil && !p.Ended {
			at[id] = p.Position
		}
	}
	for id, position := range settle(ctx, at) {
		p := restored[id]
		p.Position = position
		restored[id] = p
	}
}
