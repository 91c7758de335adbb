package diagnose

import (
	"fmt"
	"strings"
)

// place identifies a task by its stage and its index.
type place struct{ stage, task int }

func (f *Facts) task(p place) *Task { return &f.Stages[p.stage].Tasks[p.task] }

// each visits the operators of all tasks.
func (f *Facts) each(visit func(place, *Operator)) {
	for s := range f.Stages {
		for t := range f.Stages[s].Tasks {
			for o := range f.Stages[s].Tasks[t].Operators {
				visit(place{s, t}, &f.Stages[s].Tasks[t].Operators[o])
			}
		}
	}
}

// source returns the source operator of a task.
func (f *Facts) source(p place) *Operator {
	for i := range f.task(p).Operators {
		if o := &f.task(p).Operators[i]; o.Kind == Source {
			return o
		}
	}
	return &Operator{Topic: f.Stages[p.stage].Name}
}

// where names a task as metrics and logs do.
func (f *Facts) where(p place) string {
	if len(f.Stages[p.stage].Tasks) == 1 {
		return f.Stages[p.stage].Name
	}
	return fmt.Sprintf("task %d of %s", p.task, f.Stages[p.stage].Name)
}

// follow follows the chain of backpressure from a task to its end, and returns the cause that it finds there. The text starts
// with words, followed by the chain, if there is one. If it finds no problem, the cause has the kind otherwise.
func (f *Facts) follow(p place, words string, otherwise Reason) Cause {
	way := words
	seen := map[place]bool{}
	for f.task(p).Waited >= much && !seen[p] {
		seen[p] = true
		next, ok := f.next(p)
		if !ok {
			break
		}
		if way == "" {
			way = upper(f.where(p)) + " is backpressured by " + f.where(next)
		} else {
			way += ", which is backpressured by " + f.where(next)
		}
		p = next
	}
	c := f.end(p, otherwise)
	if way != "" {
		c.Text = way + ". " + c.Text
	}
	return c
}

// next returns the task that backpressures p, which is the most occupied downstream task.
func (f *Facts) next(p place) (best place, ok bool) {
	most := -1.0
	for _, s := range f.Stages[p.stage].To {
		for t := range f.Stages[s].Tasks {
			at := place{s, t}
			occupied := f.task(at).Busy + f.task(at).Waited
			for i := range f.task(at).Operators {
				if _, troubled := f.outside(at, &f.task(at).Operators[i]); troubled {
					occupied += 2 // a task that waits for an external system can appear idle
				}
			}
			if occupied > most {
				best, ok, most = at, true, occupied
			}
		}
	}
	return best, ok
}

// end diagnoses a task that is not backpressured.
func (f *Facts) end(p place, otherwise Reason) Cause {
	task, stage := f.task(p), &f.Stages[p.stage]
	c := Cause{Operator: stage.Name, Task: p.task}
	for i := range task.Operators {
		o := &task.Operators[i]
		if c, ok := f.outside(p, o); ok {
			return c
		}
		if o.Held >= notable {
			c.Kind, c.Operator, c.Function = UsedUp, o.ID, o.ID
			c.Text = sentence("The functions of %s are throttled %s of the time because namespace %s has reached its CPU quota", o.ID, percent(o.Held), f.Namespace)
			c.Do = fmt.Sprintf("an administrator can raise the quota: weir namespace limit %s --cpu N", f.Namespace)
			return c
		}
	}
	if task.Busy < much {
		return f.neither(p, otherwise)
	}
	if c, ok := f.crowded(p); ok {
		return c
	}
	if heavy, ok := f.heavy(p.stage); ok {
		return f.uneven(heavy) // the other tasks may still be processing earlier rows
	}
	if len(stage.Tasks) > 1 && f.others(p) < task.Busy/2 {
		return f.uneven(p)
	}
	c.Kind, c.Function = Busy, task.mainFunction().ID
	c.Text = sentence("%s is the bottleneck: it is busy %s of the time", upper(f.where(p)), percent(task.Busy)) + f.function(task)
	if len(stage.Tasks) > 1 {
		c.Text = sentence("Stage %[2]s is the bottleneck: all %[1]d tasks are busy, and this task is busy %[3]s of the time", len(stage.Tasks), stage.Name, percent(task.Busy)) + f.function(task)
	}
	c.Do = f.widen(p)
	return c
}

// crowded returns a cause if a task's functions wait for a CPU for most of their running time.
func (f *Facts) crowded(p place) (Cause, bool) {
	task := f.task(p)
	for i := range task.Operators {
		if o := &task.Operators[i]; o.Calls >= much && o.Worked < o.Calls/2 {
			return Cause{Kind: Crowded, Operator: o.ID, Task: p.task, Function: o.ID,
				Text: sentence("Function %s is running %s of the time but gets a CPU only %s of the time: the machine is overloaded", o.ID, percent(min(o.Calls, 1)), percent(o.Worked)),
				Do:   "add a worker on another machine (weir worker --join URL), or stop other processes on this one"}, true
		}
	}
	return Cause{}, false
}

// mainFunction returns the operator whose functions take at least half of a task's time, or one without an ID.
func (t *Task) mainFunction() *Operator {
	for i := range t.Operators {
		if o := &t.Operators[i]; o.Calls >= t.Busy/2 && o.Calls > 0 {
			return o
		}
	}
	return &Operator{}
}

// function describes the share of a task's time that its functions take.
func (f *Facts) function(t *Task) string {
	o := t.mainFunction()
	if o.ID == "" {
		return ""
	}
	return sentence(" Function %s accounts for %s of that time", o.ID, percent(min(o.Calls/t.Busy, 1)))
}

// AddHottestLine names the line on which the cause's function spends the largest share of its CPU time.
func (c *Cause) AddHottestLine(line string, share float64) {
	c.Text += sentence(" The hottest line is %s, with %s of the function's CPU time", line, percent(share))
}

// widen suggests how to increase the throughput of a stage.
func (f *Facts) widen(p place) string {
	tasks := len(f.Stages[p.stage].Tasks)
	reads, source := 0, false
	for i := range f.Stages[p.stage].Tasks {
		for k := range f.Stages[p.stage].Tasks[i].Operators {
			if o := &f.Stages[p.stage].Tasks[i].Operators[k]; o.Kind == Source {
				reads, source = reads+o.Splits.Reads, true
			}
		}
	}
	if source && reads > 0 && reads <= tasks {
		return fmt.Sprintf("a higher parallelism will not help because the source has only %d partitions; optimize the function, or use a topic with more partitions", reads)
	}
	if f.Widens > 0 {
		return fmt.Sprintf("autoscaling raises the parallelism up to %d if doing so improves throughput and slots are free; the parallelism setting defines the range", f.Widens)
	}
	return fmt.Sprintf("if CPUs are available, raise the parallelism: weir pipeline rescale %s --parallelism %d", f.Name, 2*tasks)
}

// others returns the average busy share of the other tasks of a stage.
func (f *Facts) others(p place) float64 {
	sum, n := 0.0, 0
	for i := range f.Stages[p.stage].Tasks {
		if i != p.task {
			sum += f.Stages[p.stage].Tasks[i].Busy
			n++
		}
	}
	return sum / float64(max(n, 1))
}

// heavy returns the task that owns a hot key, which alone accounts for at least twice a task's even share of the rows.
func (f *Facts) heavy(stage int) (place, bool) {
	for _, k := range f.Stages[stage].Heavy {
		if n := len(f.Stages[stage].Tasks); k.Task < n && k.Share*float64(n) >= 2 {
			return place{stage, k.Task}, true
		}
	}
	return place{}, false
}

// uneven explains why one task of a stage has most of the load.
func (f *Facts) uneven(p place) Cause {
	stage, task, others := &f.Stages[p.stage], f.task(p), f.others(p)
	c := Cause{Kind: OneTask, Operator: stage.Name, Task: p.task, Function: task.mainFunction().ID}
	c.Text = sentence("%s is the bottleneck because of data skew: it is busy %s of the time, compared with %s for the other tasks", upper(f.where(p)), percent(task.Busy), percent(others)) + f.function(task)
	if others > task.Busy/2 {
		c.Text = sentence("%s is the bottleneck because of data skew: it receives more load than the other tasks", upper(f.where(p))) + f.function(task)
	}
	c.Do = "a higher parallelism will not help; spread the load over more keys"
	for _, k := range stage.Heavy {
		if k.Task == p.task {
			c.Kind, c.Key = OneKey, k.Text
			c.Text += sentence(" At least %s of all rows have the hot key %s, which is assigned to this task", percent(k.Share), k.Text)
			c.Do = fmt.Sprintf("all rows with the same key are processed by one task, so a higher parallelism will not help; split %s into several keys, or filter it out upstream", k.Text)
			return c
		}
	}
	if o := f.source(p); o.Kind == Source && o.Splits.Behind != "" {
		c.Kind, c.Partition = OnePartition, o.Splits.Behind
		c.Text += sentence(" It reads partition %s of %s, which has a lag of %s records", o.Splits.Behind, o.Topic, count(o.Splits.BehindLag))
		c.Do = "each partition is read by a single task; publish with keys that spread the records over all partitions"
	}
	return c
}

// neither diagnoses a task that is neither busy nor backpressured.
func (f *Facts) neither(p place, otherwise Reason) Cause {
	c := Cause{Kind: otherwise, Operator: f.Stages[p.stage].Name, Task: p.task}
	if otherwise == Reads && f.source(p).Kind != Source {
		c.Text = sentence("%s is limited by the write throughput of the external system", upper(f.where(p)))
		c.Do = "run weir doctor to check NATS and the machine"
		return c
	}
	if otherwise == Reads {
		c.Text = sentence("No task is busy: %s is limited by the read throughput of the external system", f.where(p))
		c.Do = "run weir doctor to check NATS and the machine"
		return c
	}
	c.Text = "The barrier has not reached that task yet."
	for i := range f.task(p).Operators {
		if f.task(p).Operators[i].Kind == Sink {
			c.Text = "The task has taken its snapshot and is waiting for the output of the previous checkpoint to be published and synced to disk."
		}
	}
	return c
}

// outside returns a cause if an operator's external system is unavailable.
func (f *Facts) outside(p place, o *Operator) (Cause, bool) {
	c := Cause{Operator: o.ID, Task: p.task, Since: o.From}
	recent := o.Problem != "" && f.Now.Sub(o.At) < fresh
	switch {
	case o.Kind == Sink && recent && !o.From.IsZero():
		c.Kind = SinkAway
		c.Text = sentence("%s cannot write%s: %s", o.ID, named(" to ", o), o.Problem) + " The sink retries automatically, and no data is lost."
		c.Do = "check that the target system is reachable and accepts the writes"
	case o.Kind == Source && recent && !o.From.IsZero():
		c.Kind = SourceAway
		c.Text = sentence("%s cannot read%s: %s", o.ID, named(" from ", o), o.Problem) + " The source retries automatically and resumes from its last position."
		c.Do = "check that the system is reachable and accepts the credentials"
	case o.Kind == Lookup && recent && !o.From.IsZero():
		c.Kind = ServerAway
		c.Text = sentence("%s cannot look up rows%s: %s", o.ID, named(" in ", o), o.Problem) + " The lookup is retried automatically."
		c.Do = "check that the system is reachable and accepts the credentials"
	case o.Kind == Server && recent && o.Messages+o.Requests > 0:
		c.Kind = ServerAway
		name := strings.TrimPrefix(o.ID, "functions.remote.") // the function type, which users recognize
		c.Text = sentence("Remote function %s has %s pending: %s", name, many(o.Messages, "message", "messages"), o.Problem)
		if o.Messages == 0 {
			c.Text = sentence("%s has %s pending: %s", name, many(o.Requests, "request", "requests"), o.Problem)
		}
		c.Do = "check that the server is running and reachable; calls are retried automatically"
	case o.Kind == Other && recent && !o.From.IsZero() && o.Requests > 0: // it awaits an endpoint or a model
		c.Kind = ServerAway
		c.Text = sentence("%s has %s pending: %s", o.ID, many(o.Requests, "request", "requests"), o.Problem)
		c.Do = "check that the endpoint is running and reachable; requests are retried automatically"
	case o.Kind == Other && recent && !o.From.IsZero(): // without requests, it is waiting for its state or its process
		c.Kind, c.Text, c.Do = CannotStore, sentence("%s is blocked: %s", o.ID, o.Problem), "check the function's process if it has one, or run weir doctor to check the storage"
	case o.Kind == Server && o.Quarantined > 0:
		c.Kind = Quarantined
		c.Text = sentence("Calls to %s keep failing, so their messages are quarantined", many(o.Quarantined, "address", "addresses"))
		if o.Problem != "" {
			c.Text += sentence(" Latest error: %s", o.Problem)
		}
		c.Do = "list them with weir function quarantine list; use release to retry, or drop to discard the messages"
	default:
		return c, false
	}
	return c, true
}

// named names the system that an operator is connected to, unless its problem text already does.
func named(before string, o *Operator) string {
	if strings.Contains(o.Problem, o.Topic) {
		return ""
	}
	return before + o.Topic
}
