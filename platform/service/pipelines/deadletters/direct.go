package deadletters

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/failpoint"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/engine/runtime/omissions"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

const (
	// directTimeout limits how long a portion waits for the pipeline to run and to commit it.
	directTimeout = 2 * time.Minute
	directBytes   = 1 << 20 // of a portion, before its last record
)

var directPolling = backoff.Policy{Initial: 10 * time.Millisecond, Max: 250 * time.Millisecond}

// isDirect reports whether a dead letter has no topic to which a replay could append it.
func (l *letter) isDirect() bool {
	return strings.ContainsAny(l.topic, `:./\ `) || l.topic == "" && messageOf(l) == nil
}

// directReplay passes dead letters to the running tasks. The checkpoints record which ones were delivered, so any step can
// be repeated. See ADR 154.
type directReplay struct {
	router   *router
	topic    uint64               // the incarnation of the dead-letter topic
	previous map[[2]string]uint64 // the last ID, by operator and task
	pending  []*delivery
	bytes    int

	tally      omissions.Tally
	checkpoint catalog.Digest // of tally

	open  int   // the dead letters that were not delivered
	cause error // of the first one
}

// delivery is a dead letter of the current portion.
type delivery struct {
	runtime.Replay
	runtime.Outcome
	rejector string // the operator's ID at the time of the rejection
	task     int
	before   uint64 // the ID of the previous dead letter of the pipeline
	target   target
	attempt  uint64 // that has returned the outcome; 0 if none has
}

// next must be called for each scanned dead letter. It returns runtime.Replay.IDs.
func (d *directReplay) next(l *letter) omissions.IDRange {
	ids, writer := omissions.IDRange{Topic: d.topic, First: l.id, Last: l.id}, [2]string{strings.Clone(l.operator), l.taskName()}
	if previous, ok := d.previous[writer]; ok {
		ids.First = previous + 1
	}
	d.previous[writer] = l.id
	return ids
}

func (l *letter) taskName() string { return omissions.TaskName(l.pipeline, l.task) }

// addDirect adds a dead letter to the portion. If the journal marks it as replayed, only a restore can have reopened it.
func (b *replay) addDirect(ctx context.Context, l *letter, ids omissions.IDRange, before uint64) error {
	d := &b.direct
	if d.tally == nil {
		if err := d.readTally(ctx, b.router.pipeline); err != nil {
			return err
		}
	}
	history := d.tally[l.operator].Tasks[l.taskName()]
	if _, recorded := history.PeriodAt(l.time); history.HasReplayed(ids) || b.done.has(l.id) && !recorded {
		b.settle([]*letter{l})
		return nil
	}
	to, err := b.router.target(ctx, l)
	if errors.As(err, new(undeliverable)) {
		d.leaveOpen(l.id, err)
		return nil
	} else if err != nil {
		return fmt.Errorf("dead letter %d: %w", l.id, err)
	}
	record := deadletter.Record{Topic: strings.Clone(l.topic), Partition: l.partition, Sequence: uint64(l.sequence), Row: l.sourceRow, Key: l.key, Value: l.value, TimeMicros: l.eventTime}
	d.pending = append(d.pending, &delivery{rejector: strings.Clone(l.operator), task: l.task, before: before, target: to, Replay: runtime.Replay{
		Letter: deadletter.Letter{Record: record, Time: l.time, Skip: to.skip, Keyed: to.keyed},
		IDs:    ids, Operator: strings.Clone(l.storedOperator()), Task: l.taskName(),
	}})
	if d.bytes += len(l.key) + len(l.value); len(d.pending) >= replayBatch || d.bytes >= directBytes {
		return b.flushDirect(ctx)
	}
	return nil
}

func (d *directReplay) leaveOpen(id uint64, cause error) {
	if d.open++; d.cause == nil {
		d.cause = fmt.Errorf("dead letter %d: %w", id, cause)
	}
}

// err reports the dead letters that were left open.
func (d *directReplay) err() error {
	if d.open == 0 {
		return nil
	}
	remedy := "correct the input or apply the pipeline with --backfill"
	if errors.Is(d.cause, errMirrored) {
		remedy = "fix the cause, run weir pipeline resync PIPELINE TABLE"
	}
	return problem.Hint(problem.Refuse(catalog.ErrInvalid, "%v (dead letters that stay open: %d)", d.cause, d.open),
		"%s, and then remove the dead letters with weir deadletter delete", remedy)
}

// flushDirect waits until a checkpoint contains the portion.
func (b *replay) flushDirect(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, directTimeout)
	defer cancel()
	d := &b.direct
	d.bytes = 0
	for retry := directPolling.Start(); len(d.pending) > 0; {
		p, ok := b.service.Catalog().Pipeline(b.router.pipeline.UID)
		if !ok || p.Current.Graph != b.router.pipeline.Current.Graph {
			return problem.Hint(problem.Refuse(catalog.ErrConflict, "the pipeline has changed during the replay"), retryHint)
		}
		waiting := d.readTally(ctx, p)
		for len(d.pending) > 0 && b.concludes(d.pending[0]) { // in order, so that the journal's ranges join
			d.pending = d.pending[1:]
		}
		if len(d.pending) == 0 {
			break
		}
		if state := p.Job.State; p.Desired != catalog.DesiredRunning || state == catalog.JobFailed || state == catalog.JobFinished {
			return problem.Hint(problem.Refuse(pipelines.ErrRefused, "dead letter %d requires a running pipeline, but the pipeline is %s", d.pending[0].IDs.Last, p.Shown()),
				"resume the pipeline or, if its input has ended, apply it with --backfill")
		}
		if waiting == nil {
			waiting = d.send(ctx, p)
		}
		if err := failpoint.Hit(failpoint.ReplayNoted); err != nil {
			return err
		}
		if !retry.Wait(ctx) {
			return problem.Hint(fmt.Errorf("wait for a checkpoint of the replayed records: %w", errors.Join(ctx.Err(), waiting)), retryHint)
		}
	}
	return nil
}

// concludes records the result of a delivery, and reports whether it has one.
func (b *replay) concludes(one *delivery) bool {
	switch id := one.IDs.Last; {
	case b.direct.tally[one.rejector].Tasks[one.Task].HasReplayed(one.IDs):
		if b.done, b.noted = b.done.add(id).join(one.before, id), true; one.attempt != 0 && !one.Superseded {
			b.records++
		}
	case one.Undeliverable != "":
		b.direct.leaveOpen(id, one.Undeliverable)
	default:
		return false
	}
	return true
}

func (d *directReplay) readTally(ctx context.Context, p *catalog.Pipeline) (err error) {
	if d.tally != nil && d.checkpoint == p.Job.Restore() {
		return nil
	}
	d.checkpoint = p.Job.Restore()
	d.tally, err = d.router.service.ReadTally(ctx, p)
	return err
}

// send passes the pending dead letters to the attempt of p, unless it has received them. The tally must be that of p, so
// that it contains the deliveries of all earlier attempts.
func (d *directReplay) send(ctx context.Context, p *catalog.Pipeline) error {
	s := d.router.service
	if p.Job.State == catalog.JobDormant {
		s.Wake(p)
	}
	if p.Job.State != catalog.JobRunning || p.Job.Revision != p.Current.Number {
		return fmt.Errorf("the pipeline is not running revision %d yet", p.Current.Number)
	}
	type address struct {
		operator string
		task     int
	}
	groups := map[address][]*delivery{}
	for _, one := range d.pending {
		history := d.tally[one.rejector].Tasks[one.Task]
		period, recorded := history.PeriodAt(one.Time)
		switch {
		case one.attempt == p.Job.Attempt, history.HasReplayed(one.IDs):
		case len(history.Replayed) >= maxIDRuns:
			one.Undeliverable = undeliverable(fmt.Sprintf("the task's replayed dead letters have reached the limit of %d separate ranges", maxIDRuns))
		case recorded && one.target.partitioned && period.Parallelism != one.target.parallelism:
			one.Undeliverable = "the operator's input is partitioned by key, and its parallelism has changed"
		default:
			to := address{one.target.operator, one.task % one.target.parallelism}
			one.Checkpointed, groups[to] = recorded, append(groups[to], one)
		}
	}
	for to, group := range groups {
		q := runtime.Question{Operator: to.operator}
		for _, one := range group {
			q.Replay = append(q.Replay, one.Replay)
		}
		answer, err := s.Ask(ctx, p, to.task, q)
		if err != nil {
			return err
		}
		for i, outcome := range answer.Replayed {
			group[i].Outcome, group[i].attempt = outcome, p.Job.Attempt
		}
	}
	return nil
}
