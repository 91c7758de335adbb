package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Explain diagnoses a pipeline. It returns at least one cause, the most important first.
func Explain(f *Facts) []Cause {
	if c, ok := f.standing(); ok {
		out := []Cause{c}
		if log, ok := f.log(); ok && f.Asleep { // the records that would wake it cannot be stored
			out = []Cause{log, c}
		}
		if canary, ok := f.canary(); ok {
			out = append(out, canary)
		}
		return slices.Concat(out, f.workflows(), f.Omissions())
	}
	holds := f.holding()
	if len(holds) == 0 {
		holds = []Cause{f.calm()}
	}
	return slices.Concat(holds, f.workflows(), f.memory(), f.notes())
}

// standing diagnoses a job that has no tasks, or not all of them yet.
func (f *Facts) standing() (c Cause, ok bool) {
	c.Since = f.Since
	switch {
	case f.Asleep:
		c.Kind, c.Text = Sleeps, f.asleep()
	case f.Suspension != "":
		c.Kind, c.Since, c.Text, c.Do = CannotStore, f.LacksSince, sentence("%s cannot start: %s", f.Name, f.Suspension), f.Hint
	case f.Lacks != "":
		lack, do, _ := strings.Cut(f.Lacks, "; ")
		c.Kind, c.Since = WaitsSlots, f.LacksSince
		c.Text, c.Do = sentence("%s is waiting for slots: it %s", f.Name, lack)+f.holders(), do
	case f.State == Failed:
		c.Kind, c.Text, c.Do = HasFailed, sentence("%s has failed: %s", f.Name, f.Error), f.Hint
	case f.State == Finished:
		c.Kind, c.Text = IsFinished, sentence("%s has finished: its input has ended, and all output is published", f.Name)
	case f.State == Stopped || f.State == Created && !f.Wanted:
		c.Kind, c.Text, c.Do = IsStopped, sentence("%s is stopped and will not run until you resume it", f.Name), "weir pipeline resume "+f.Name
	case f.State == Restarting:
		c.Kind, c.Text, c.Do = Restarts, f.restarting(), f.Hint
	case f.State == Starting || f.State == Created:
		c.Kind, c.Text = Starts, f.starting()
		f.each(func(p place, o *Operator) {
			if away, ok := f.outside(p, o); ok && c.Kind == Starts {
				c = away
				c.Text = sentence("%s is starting", f.Name) + " " + c.Text
			}
		})
	default:
		return c, false
	}
	return c, true
}

func (f *Facts) asleep() string {
	text := sentence("%s is asleep (scaled to zero): it has read all input and uses no slots", f.Name)
	var wakes []string
	if len(f.WakesOn) > 0 {
		wakes = append(wakes, "a record in "+list(f.WakesOn, "or"))
	}
	if !f.WakesAt.IsZero() {
		wakes = append(wakes, "its next timer at "+clock(f.WakesAt))
	}
	if len(wakes) > 0 {
		text += sentence(" It wakes on %s", list(wakes, "or"))
	}
	return text + f.stands()
}

// stands explains why windows do not close while no records arrive.
func (f *Facts) stands() string {
	if !f.ByEventTime {
		return ""
	}
	return " The watermark advances only with new records, so open windows and event-time timers fire when newer records arrive."
}

// maxHolders is the maximum number of slot-holding pipelines that are named.
const maxHolders = 3

func (f *Facts) holders() string {
	if len(f.Holders) == 0 {
		return ""
	}
	var names []string
	for _, h := range f.Holders[:min(len(f.Holders), maxHolders)] {
		names = append(names, fmt.Sprintf("%s (%d)", h.Name, h.Slots))
	}
	if more := len(f.Holders) - maxHolders; more > 0 {
		names = append(names, fmt.Sprintf("%d more pipelines", more))
	}
	return sentence(" Slots are held by %s", list(names, "and"))
}

func (f *Facts) restarting() string {
	text := sentence("%s is restarting: %s", f.Name, f.Error)
	if f.Error == "" {
		text = sentence("%s is restarting from its last checkpoint", f.Name)
	}
	if f.Failures > 1 {
		text += sentence(" This is the %s consecutive failure", ordinal(f.Failures))
	}
	if wait := f.Again.Sub(f.Now); wait > 0 {
		text += sentence(" The next attempt starts in %s", span(wait))
	}
	return text
}

func (f *Facts) starting() string {
	text := sentence("%s is starting: its tasks are compiling modules and restoring state", f.Name)
	if f.Left > 0 {
		text += sentence(" About %s of state remain to be loaded", size(f.Left))
	}
	if len(f.Late) > 0 {
		workers := "worker"
		if len(f.Late) > 1 {
			workers = "workers"
		}
		text += sentence(" It is waiting for %s %s", workers, list(f.Late, "and"))
	}
	return text
}

// The durations and fractions at which a condition is reported.
const (
	slowAfter      = 3 * time.Second // of continuous backlog
	slowCheckpoint = 5 * time.Second
	fresh          = 2 * time.Minute // a problem that has not recurred for this long is over
	much           = 0.5             // of a task's time
	notable        = 0.2
)

// holding lists the causes that keep a running job from making progress.
func (f *Facts) holding() (out []Cause) {
	if c, ok := f.log(); ok {
		out = append(out, c)
	}
	if f.Store != "" {
		out = append(out, Cause{Kind: CannotStore, Text: sentence("The object store cannot be read: %s", f.Store) + " Checkpoints cannot complete until it is available.", Do: "check its disk, network and credentials; run weir doctor to test it"})
	}
	if stuck := f.Checkpoint.Stuck; stuck != "" {
		reason, do, _ := strings.Cut(stuck, "; ")
		out = append(out, Cause{Kind: CannotStore, Since: f.Checkpoint.Began, Do: do,
			Text: sentence("Checkpoint %d cannot be written: %s", f.Checkpoint.ID, reason) + " Its output is not published until the checkpoint completes."})
	} else if c, ok := f.checkpoint(); ok {
		out = append(out, c)
	}
	if c, ok := f.slow(); ok && !has(out, c) {
		out = append(out, c)
	}
	f.each(func(p place, o *Operator) {
		if c, ok := f.outside(p, o); ok && !has(out, c) {
			out = append(out, c)
		}
	})
	if took := f.Now.Sub(f.Publishing); len(out) == 0 && !f.Publishing.IsZero() && took >= slowAfter {
		out = append(out, Cause{Kind: Checkpoints, Since: f.Publishing, Do: "check the load and the locks of the sinks' destinations",
			Text: sentence("The sinks have been publishing the output of the last checkpoint for %s", span(took))})
	}
	if len(out) == 0 {
		if c, ok := f.eventTime(); ok {
			out = append(out, c)
		}
	}
	return out
}

// log returns a cause if JetStream rejects all records.
func (f *Facts) log() (Cause, bool) {
	return Cause{Kind: LogRefuses, Text: sentence("JetStream is rejecting records: %s", f.Log), Do: "free up disk space, or lower topic retention with weir topic set NAME --max-age or --max-bytes; weir doctor shows the storage usage"}, f.Log != ""
}

// has reports whether list contains a cause with the same kind and operator.
func has(list []Cause, c Cause) bool {
	for i := range list {
		if list[i].Kind == c.Kind && list[i].Operator == c.Operator {
			return true
		}
	}
	return false
}

// checkpoint traces a slow checkpoint to the task that it is waiting for.
func (f *Facts) checkpoint() (Cause, bool) {
	cp := &f.Checkpoint
	took := f.Now.Sub(cp.Began)
	if cp.ID == 0 || took < slowCheckpoint {
		return Cause{}, false
	}
	begin := fmt.Sprintf("Checkpoint %d has been in progress for %s and is waiting for ", cp.ID, span(took))
	p, found := f.owes()
	if !found {
		return Cause{Kind: Checkpoints, Since: cp.Began, Text: sentence("%s%s", begin, cp.Waits), Do: "run weir doctor to check the object store and NATS"}, true
	}
	c := f.follow(p, begin+f.where(p), Checkpoints)
	if c.Since.IsZero() {
		c.Since = cp.Began
	}
	return c, true
}

// owes finds the task that delays a checkpoint. Among the pending tasks, it picks one that is not downstream of another,
// because a task is not at fault if the barrier has not reached it.
func (f *Facts) owes() (best place, found bool) {
	behind := make([]bool, len(f.Stages))
	for range f.Stages { // stages can be in any order, so one round per stage is required to reach all downstream stages
		for s := range f.Stages {
			if f.owing(s) || behind[s] {
				for _, to := range f.Stages[s].To {
					behind[to] = true
				}
			}
		}
	}
	for s := range f.Stages {
		for t := range f.Stages[s].Tasks {
			task := &f.Stages[s].Tasks[t]
			if !task.Owes || behind[s] {
				continue
			}
			if !found || task.Busy+task.Waited > f.task(best).Busy+f.task(best).Waited {
				best, found = place{s, t}, true
			}
		}
	}
	return best, found
}

func (f *Facts) owing(stage int) bool {
	for i := range f.Stages[stage].Tasks {
		if f.Stages[stage].Tasks[i].Owes {
			return true
		}
	}
	return false
}

// slow traces the backpressure from the source with the largest backlog.
func (f *Facts) slow() (Cause, bool) {
	lag, read, worst, found := f.lag()
	lags := found && !f.Behind.IsZero() && f.Now.Sub(f.Behind) >= slowAfter && float64(lag) >= read // 1 s of input is always in flight
	if !lags {
		if worst, found = f.heldUp(); !found {
			return Cause{}, false
		}
	}
	o := f.source(worst)
	text := sentence("The lag is about %s records in %s", about(lag), o.Topic) // some sources estimate it from batched messages
	if lag == 0 {
		text = sentence("Backpressure is slowing down reads from %s", o.Topic)
	} else if read > 0 {
		text = sentence("The lag is about %s records in %s, at a throughput of %s records per second", about(lag), o.Topic, count(uint64(read)))
	}
	c := f.follow(worst, "", Reads)
	c.Text = text + " " + c.Text
	if c.Since.IsZero() {
		c.Since = f.Behind
	}
	return c, true
}

// heldUp finds a source task that is backpressured most of the time.
func (f *Facts) heldUp() (worst place, found bool) {
	f.each(func(p place, o *Operator) {
		if o.Kind == Source && f.task(p).Waited >= much && (!found || f.task(p).Waited > f.task(worst).Waited) {
			worst, found = p, true
		}
	})
	return worst, found
}

// lag returns the total backlog, the records read per second, and the task with the largest backlog.
func (f *Facts) lag() (lag uint64, read float64, worst place, found bool) {
	most := uint64(0)
	f.each(func(p place, o *Operator) {
		if o.Kind != Source {
			return
		}
		lag += o.Lag
		read += f.task(p).Records
		if o.Lag > most {
			most, worst, found = o.Lag, p, true
		}
	})
	return lag, read, worst, found
}

// calm describes a job without a bottleneck.
func (f *Facts) calm() Cause {
	lag, read, _, _ := f.lag()
	var drained time.Time
	var topics []string
	f.each(func(_ place, o *Operator) {
		if o.Kind == Source {
			topics = with(topics, o.Topic)
			if o.Splits.Drained.After(drained) {
				drained = o.Splits.Drained
			}
		}
	})
	for s := range f.Stages {
		for t := range f.Stages[s].Tasks {
			if f.Stages[s].Tasks[t].Busy >= notable && read < 1 && lag == 0 {
				return Cause{Kind: Well, Text: sentence("%s has no lag and is processing the records it has read", f.Name)}
			}
		}
	}
	if read >= 1 || lag > 0 {
		return Cause{Kind: Well, Text: sentence("%s is keeping up: its throughput is %s records per second, and its lag is %s records", f.Name, count(uint64(read)), count(lag))}
	}
	if len(topics) == 0 {
		return Cause{Kind: Well, Text: sentence("%s is running, but its tasks have not reported metrics yet; try again in a few seconds", f.Name)}
	}
	return Cause{Kind: Idle, Since: drained, Text: sentence("%s is idle: it has read all records in %s", f.Name, list(topics, "and")) + f.awake(drained) + f.stands()}
}

// restsSoon is how long an idle pipeline can keep its slots before that is reported. A source that has ended lets it sleep.
const restsSoon = time.Minute

// awake explains what keeps an idle pipeline from releasing its slots.
func (f *Facts) awake(drained time.Time) string {
	switch {
	case f.Now.Sub(drained) < restsSoon:
		return ""
	case f.Awake != "":
		return sentence(" It does not sleep because new records in %s cannot wake it", f.Awake)
	case f.ByProcessingTime:
		return sentence(" It does not sleep because it has windows or an ORDER BY on processing time, which advances without records")
	}
	return ""
}

// canary reports a canary that is waiting for a decision, and any evidence against promoting it.
func (f *Facts) canary() (Cause, bool) {
	c := &f.Canary
	if c.Share == "" {
		return Cause{}, false
	}
	text := sentence("A canary runs the new code for %s of the keys, and all other keys use revision %d", c.Share, c.Others)
	if c.New.Letters*max(c.Old.Records, 1) > 2*c.Old.Letters*c.New.Records && c.New.Letters > 0 {
		text += sentence(" The canary rejected %s of %s records as dead letters, compared with %s of %s for the old code", count(c.New.Letters), count(c.New.Records), count(c.Old.Letters), count(c.Old.Records))
	}
	return Cause{Kind: HasCanary, Since: c.Since, Text: text,
		Do: "weir pipeline status " + f.Name + " compares both versions; promote the canary with weir pipeline apply FILE, or remove it with weir pipeline rollback " + f.Name}, true
}

// notes returns the informational causes, which do not slow the job down.
func (f *Facts) notes() (out []Cause) {
	if c, ok := f.canary(); ok {
		out = append(out, c)
	}
	if b := f.TakenBack; b.Revision != 0 {
		when := "before its first checkpoint"
		if b.Canary {
			when = "as a canary"
		}
		out = append(out, Cause{Kind: WasTakenBack, Since: b.At, Do: "fix it and run weir pipeline apply FILE; weir pipeline revisions " + f.Name + " lists all revisions",
			Text: sentence("Revision %d failed %s and was rolled back: %s", b.Revision, when, b.Reason)})
	}
	out = append(append(out, f.lateRows()...), f.idleSources()...)
	if f.Failures > 1 {
		out = append(out, Cause{Kind: Restarts, Since: f.Since, Do: "weir pipeline logs " + f.Name,
			Text: sentence("The pipeline has restarted after %d consecutive failures. The last error was: %s", f.Failures, f.Error)})
	}
	return append(out, f.missingInput()...)
}
