package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"
)

var now = time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) time.Time { return now.Add(-d) }

// running returns the facts of a job with three stages: flights with two tasks, count with four, and out with one.
func running(change func(*Facts)) *Facts {
	reads := func(lag uint64) Task {
		return Task{Records: 1000, Operators: []Operator{{ID: "flights", Kind: Source, Topic: "flights", Lag: lag, Splits: Splits{Reads: 4}}}}
	}
	f := &Facts{Name: "p", Namespace: "team", Now: now, Wanted: true, State: "running", Since: ago(time.Hour), Stages: []Stage{
		{Name: "flights", To: []int{1}, Tasks: []Task{reads(0), reads(0)}},
		{Name: "count", To: []int{2}, Tasks: make([]Task, 4)},
		{Name: "out", Tasks: []Task{{Operators: []Operator{{ID: "out", Kind: Sink, Topic: "results"}}}}},
	}}
	for i := range f.Stages[1].Tasks {
		f.Stages[1].Tasks[i].Operators = []Operator{{ID: "count"}}
	}
	change(f)
	return f
}

// behind adds a backlog, and makes count backpressure the source.
func behind(f *Facts) {
	f.Behind = ago(time.Minute)
	for i := range f.Stages[0].Tasks {
		f.Stages[0].Tasks[i].Waited = 0.9
		f.Stages[0].Tasks[i].Operators[0].Lag = uint64(1_000_000 * (i + 1))
	}
}

func TestEachCauseIsFoundAtTheEndOfItsChain(t *testing.T) {
	for _, c := range []struct {
		name  string
		facts *Facts
		kind  Reason
		says  []string // in the text, in this order
		do    string
		check func(Cause) bool
	}{
		{"a job without slots names what it lacks and who has it", &Facts{
			Name: "p", Now: now, Wanted: true, State: Created, Lacks: "needs 4 slots, but only 1 are free on 1 workers (3 missing); start another worker", LacksSince: ago(time.Minute),
			Holders: []Holder{{"big", 6}, {"other/small", 1}},
		}, WaitsSlots, []string{"p is waiting for slots: it needs 4 slots", "Slots are held by big (6) and other/small (1)."}, "start another worker", func(c Cause) bool { return c.Since.Equal(ago(time.Minute)) }},
		{"a foreign claim on the store is not a lack of slots", &Facts{Name: "p", Wanted: true, State: Created, Suspension: "the store belongs to b; this cluster runs no pipelines", Hint: "use another prefix"},
			CannotStore, []string{"p cannot start: the store belongs to b; this cluster runs no pipelines."}, "use another prefix", nil},
		{"a failed job says why", &Facts{Name: "p", State: Failed, Since: ago(time.Hour), Error: "record at flights/1@7 cannot be decoded", Hint: "correct the data"},
			HasFailed, []string{"p has failed: record at flights/1@7 cannot be decoded."}, "correct the data", nil},
		{"a restart tells when the next try is", &Facts{Name: "p", Now: now, Wanted: true, State: Restarting, Error: "the broker is away", Failures: 3, Again: now.Add(8 * time.Second)},
			Restarts, []string{"the broker is away.", "the 3rd consecutive failure.", "starts in 8s."}, "", nil},
		{"a sleeping job tells what wakes it, and that event time stands", &Facts{Name: "p", Now: now, Wanted: true, State: "dormant", Asleep: true, WakesOn: []string{"flights", "its functions"}, WakesAt: now.Add(time.Minute), ByEventTime: true},
			Sleeps, []string{"p is asleep", "a record in flights or its functions", "its next timer at 2026-05-04 12:01:00Z", "The watermark advances only with new records"}, "", nil},
		{"a sleeping job whose log takes nothing that would wake it", &Facts{Name: "p", Now: now, Wanted: true, State: "dormant", Asleep: true, Log: "the disk is full"},
			LogRefuses, []string{"JetStream is rejecting records: the disk is full."}, "free up disk space", nil},
		{"a job whose store is away", &Facts{Name: "p", Now: now, Wanted: true, State: "running", Store: "get object graphs/1: connection refused"}, CannotStore, []string{"cannot be read: get object graphs/1: connection refused.", "Checkpoints cannot complete"}, "weir doctor", nil},
		{"a job of which the leader has heard nothing yet", &Facts{Name: "p", Now: now, Wanted: true, State: "running"}, Well, []string{"have not reported metrics yet"}, "", nil},
		{"a canary wants to be decided about", &Facts{Name: "p", Now: now, Wanted: true, State: "dormant", Asleep: true, Canary: Canary{Share: "5%", Since: ago(time.Hour), Others: 3}},
			Sleeps, []string{"p is asleep"}, "", nil},
		{"a stopped one runs on a word", &Facts{Name: "p", State: Stopped}, IsStopped, []string{"p is stopped"}, "weir pipeline resume p", nil},
		{"one that starts names who is late", &Facts{Name: "p", Wanted: true, State: Starting, Late: []string{"w1", "w2"}, Left: 5 << 20}, Starts, []string{"About 5 MiB of state", "It is waiting for workers w1 and w2."}, "", nil},
		{"a full log comes first", running(func(f *Facts) { f.Log = "the disk is full"; behind(f) }), LogRefuses, []string{"the disk is full."}, "weir doctor", nil},
		{"a checkpoint that cannot be written", running(func(f *Facts) {
			f.Checkpoint = Checkpoint{ID: 7, Began: ago(time.Minute), Stuck: "no space left; free space in the data directory"}
		}), CannotStore, []string{"Checkpoint 7 cannot be written: no space left."}, "free space in the data directory", nil},

		{"a function that has all it can do", running(func(f *Facts) {
			behind(f)
			for i := range f.Stages[1].Tasks {
				f.Stages[1].Tasks[i] = Task{Busy: 0.97, Operators: []Operator{{ID: "count", Calls: 0.9, Worked: 0.8}}}
			}
		}), Busy, []string{"The lag is about 3,000,000 records in flights, at a throughput of 2,000 records per second.", "Task 1 of flights is backpressured by task 0 of count.", "Stage count is the bottleneck: all 4 tasks are busy", "Function count accounts for 93% of that time."},
			"weir pipeline rescale p --parallelism 8", func(c Cause) bool { return c.Operator == "count" && c.Since.Equal(ago(time.Minute)) }},
		{"a function that waits for a processor", running(func(f *Facts) {
			behind(f)
			f.Stages[1].Tasks[2] = Task{Busy: 1, Operators: []Operator{{ID: "count", Calls: 0.98, Worked: 0.06}}}
		}), Crowded, []string{"is backpressured by task 2 of count", "Function count is running 98% of the time but gets a CPU only 6%"}, "weir worker --join URL", nil},
		{"one key that most rows have", running(func(f *Facts) {
			behind(f)
			f.Stages[1].Tasks[2].Busy = 1
			f.Stages[1].Heavy = []Key{{Text: `"ann"`, Share: 0.62, Task: 2}}
		}), OneKey, []string{"is backpressured by task 2 of count", "Task 2 of count is the bottleneck because of data skew: it is busy 100% of the time, compared with 0% for the other tasks.", `At least 62% of all rows have the hot key "ann"`}, `a higher parallelism will not help; split "ann" into several keys`,
			func(c Cause) bool { return c.Key == `"ann"` && c.Task == 2 }},
		{"one key, while the others are still at what came before", running(func(f *Facts) {
			behind(f)
			for i := range f.Stages[1].Tasks {
				f.Stages[1].Tasks[i].Busy = 1
			}
			f.Stages[1].Heavy = []Key{{Text: "7", Share: 0.6, Task: 3}}
		}), OneKey, []string{"Task 3 of count is the bottleneck because of data skew: it receives more load than the other tasks.", "the hot key 7"}, "", func(c Cause) bool { return c.Task == 3 }},
		{"one task with more keys than the others", running(func(f *Facts) { behind(f); f.Stages[1].Tasks[3].Busy = 0.9 }), OneTask, []string{"Task 3 of count is the bottleneck because of data skew: it is busy 90%"}, "spread the load over more keys", nil},
		{"one partition in which most waits", running(func(f *Facts) {
			f.Behind = ago(time.Minute)
			f.Stages[0].Tasks[1].Busy = 0.95
			f.Stages[0].Tasks[1].Operators[0].Lag = 500_000
			f.Stages[0].Tasks[1].Operators[0].Splits = Splits{Reads: 4, Behind: "3", BehindLag: 499_000}
		}), OnePartition, []string{"lag is about 500,000 records", "It reads partition 3 of flights, which has a lag of 499,000 records."}, "publish with keys that spread", func(c Cause) bool { return c.Partition == "3" }},
		{"more tasks than partitions help nobody", running(func(f *Facts) {
			f.Behind = ago(time.Minute)
			for i := range f.Stages[0].Tasks {
				f.Stages[0].Tasks[i].Busy = 1
				f.Stages[0].Tasks[i].Operators[0].Lag = 90_000
				f.Stages[0].Tasks[i].Operators[0].Splits.Reads = 1
			}
		}), Busy, []string{"Stage flights is the bottleneck: all 2 tasks are busy"}, "has only 2 partitions", nil},
		{"a pipeline that gets more tasks by itself", running(func(f *Facts) {
			behind(f)
			f.Widens = 32
			for i := range f.Stages[1].Tasks {
				f.Stages[1].Tasks[i].Busy = 1
			}
		}), Busy, []string{"Stage count is the bottleneck"}, "autoscaling raises the parallelism up to 32", nil},
		{"a sink whose server is away, at the end of a chain of two", running(func(f *Facts) {
			behind(f)
			for i := range f.Stages[1].Tasks {
				f.Stages[1].Tasks[i].Waited = 0.95
			}
			f.Stages[2].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{"https://example.com: connection refused", ago(time.Second), ago(40 * time.Second)}
		}), SinkAway, []string{"Task 1 of flights is backpressured by task 0 of count, which is backpressured by out.", "out cannot write to results: https://example.com: connection refused."}, "is reachable and accepts",
			func(c Cause) bool { return c.Since.Equal(ago(40 * time.Second)) }},
		{"the same sink, while nothing waits to be read", running(func(f *Facts) {
			f.Stages[2].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{"503", ago(time.Second), ago(time.Minute)}
		}), SinkAway, []string{"out cannot write to results: 503."}, "", nil},
		{"a read of state that hangs", running(func(f *Facts) {
			f.Stages[1].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{"the object store is not responding", ago(time.Second), ago(time.Minute)}
		}), CannotStore, []string{"is blocked: the object store is not responding."}, "weir doctor", nil},
		{"a source whose server is away", running(func(f *Facts) {
			f.Stages[0].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{"no broker is reached at b:9092", ago(time.Second), ago(time.Minute)}
		}), SourceAway, []string{"flights cannot read from flights: no broker is reached at b:9092.", "resumes from its last position"}, "is reachable and accepts",
			func(c Cause) bool { return c.Since.Equal(ago(time.Minute)) }},
		{"the same before its tasks run", running(func(f *Facts) {
			f.State = Starting
			f.Stages[0].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{"no broker is reached at b:9092", ago(time.Second), ago(time.Minute)}
		}), SourceAway, []string{"p is starting. flights cannot read from flights: no broker"}, "is reachable and accepts", nil},
		{"a source that has skipped something holds nothing", running(func(f *Facts) {
			f.Stages[0].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{Problem: "records were lost and skipped", At: ago(time.Second)}
		}), Well, nil, "", nil},
		{"a table that answers no lookups", running(func(f *Facts) {
			o := &f.Stages[1].Tasks[1].Operators[0]
			o.Kind, o.Topic, o.ExternalProblem = Lookup, "users", ExternalProblem{"no answer yet", ago(time.Second), ago(time.Minute)}
		}), ServerAway, []string{"count cannot look up rows in users: no answer yet."}, "is reachable and accepts", nil},
		{"a server of functions that refuses", running(func(f *Facts) {
			o := &f.Stages[1].Tasks[1].Operators[0]
			o.Kind, o.Messages, o.ExternalProblem = Server, 12, ExternalProblem{"com.example/greeter: POST http://greeter: 500", ago(time.Second), ago(time.Minute)}
		}), ServerAway, []string{"Remote function count has 12 messages pending", "POST http://greeter: 500."}, "check that the server is running", nil},
		{"addresses in quarantine", running(func(f *Facts) {
			o := &f.Stages[1].Tasks[1].Operators[0]
			o.Kind, o.Quarantined = Server, 3
		}), Quarantined, []string{"Calls to 3 addresses keep failing"}, "weir function quarantine list", nil},
		{"a namespace that has used up its share", running(func(f *Facts) {
			behind(f)
			f.Stages[1].Tasks[0] = Task{Busy: 1, Operators: []Operator{{ID: "count", Held: 0.8}}}
		}), UsedUp, []string{"throttled 80% of the time because namespace team has reached its CPU quota"}, "weir namespace limit team --cpu", nil},

		{"a checkpoint that waits for a task, which waits for a key", running(func(f *Facts) {
			f.Checkpoint = Checkpoint{ID: 13, Began: ago(45 * time.Second)}
			f.Stages[1].Tasks[2] = Task{Busy: 1, Owes: true, Operators: []Operator{{ID: "count"}}}
			f.Stages[1].Heavy = []Key{{Text: "7", Share: 0.5, Task: 2}}
			f.Stages[2].Tasks[0].Owes = true
		}), OneKey, []string{"Checkpoint 13 has been in progress for 45s and is waiting for task 2 of count.", "the hot key 7"}, "", nil},
		{"a checkpoint that waits for the output of the one before", running(func(f *Facts) {
			f.Checkpoint = Checkpoint{ID: 13, Began: ago(45 * time.Second)}
			f.Stages[2].Tasks[0].Owes = true
		}), Checkpoints, []string{"is waiting for out.", "the output of the previous checkpoint to be published"}, "", nil},
		{"a checkpoint of which all tasks have done their part", running(func(f *Facts) {
			f.Checkpoint = Checkpoint{ID: 13, Began: ago(45 * time.Second), Waits: "its manifest to be stored"}
		}), Checkpoints, []string{"is waiting for its manifest to be stored."}, "weir doctor", nil},
		{"one that is young is nobody's trouble", running(func(f *Facts) {
			f.Checkpoint = Checkpoint{ID: 13, Began: ago(time.Second)}
			f.Stages[2].Tasks[0].Owes = true
		}), Well, []string{"its throughput is 2,000 records per second, and its lag is 0 records."}, "", nil},

		{"event time that a quiet partition holds back", running(func(f *Facts) {
			f.ByEventTime = true
			f.Stages[0].Tasks[0].Operators[0].Splits = Splits{Reads: 2, Slow: "0", SlowAt: ago(2 * time.Minute), Ahead: ago(2 * time.Minute)}
			f.Stages[0].Tasks[1].Operators[0].Splits = Splits{Reads: 2, Slow: "3", SlowAt: ago(time.Hour), Ahead: now, Drained: ago(50 * time.Minute)}
		}), EventTime, []string{"The watermark is held at 2026-05-04 11:00:00Z: partition 3 of flights has no new records, while other partitions have reached 2026-05-04 12:00:00Z."}, "set a shorter idle timeout",
			func(c Cause) bool { return c.Partition == "3" && c.Since.Equal(ago(50*time.Minute)) }},
		{"a source that waits for others before anybody knows how much there is", running(func(f *Facts) {
			f.Stages[0].Tasks[0].Waited = 0.99
			f.Stages[1].Tasks[2].Busy = 1
		}), OneTask, []string{"Backpressure is slowing down reads from flights. Task 0 of flights is backpressured by task 2 of count."}, "", nil},
		{"work on what was read", running(func(f *Facts) {
			f.Stages[0].Tasks[0].Records, f.Stages[0].Tasks[1].Records = 0, 0
			f.Stages[1].Tasks[2].Busy = 1
		}), Well, []string{"p has no lag and is processing"}, "", nil},
		{"nothing waits for event time", running(func(f *Facts) {
			f.Stages[0].Tasks[1].Operators[0].Splits = Splits{Reads: 2, Slow: "3", SlowAt: ago(time.Hour), Ahead: now, Drained: ago(50 * time.Minute)}
		}), Well, nil, "", nil},
		{"nothing to do, and an open window", running(func(f *Facts) {
			f.ByEventTime = true
			for i := range f.Stages[0].Tasks {
				f.Stages[0].Tasks[i].Records = 0
				f.Stages[0].Tasks[i].Operators[0].Splits = Splits{Reads: 2, Ahead: now, Drained: ago(time.Minute)}
			}
		}), Idle, []string{"p is idle: it has read all records in flights.", "open windows"}, "", nil},
		{"a slow publication is not idleness", running(func(f *Facts) {
			f.Publishing = ago(30 * time.Second)
			for i := range f.Stages[0].Tasks {
				f.Stages[0].Tasks[i].Records = 0
			}
		}), Checkpoints, []string{"publishing the output of the last checkpoint for 30s"}, "locks", nil},
		{"a source of which nobody else knows whether something has come", running(func(f *Facts) {
			f.Awake = "mysql-cdc"
			for i := range f.Stages[0].Tasks {
				f.Stages[0].Tasks[i].Records = 0
			}
		}), Idle, []string{"p is idle", "It does not sleep because new records in mysql-cdc cannot wake it."}, "", nil},
		{"a source whose watermark follows the clock", running(func(f *Facts) {
			f.ByProcessingTime = true
			for i := range f.Stages[0].Tasks {
				f.Stages[0].Tasks[i].Records = 0
			}
		}), Idle, []string{"p is idle", "It does not sleep because it has windows or an ORDER BY on processing time"}, "", nil},
		{"records that come no faster", running(func(f *Facts) {
			f.Behind = ago(time.Minute)
			f.Stages[0].Tasks[0].Operators[0].Lag = 10_000
		}), Reads, []string{"lag is about 10,000 records", "No task is busy"}, "weir doctor", nil},
		{"what comes within a second is always under way", running(func(f *Facts) {
			f.Behind = ago(time.Minute)
			f.Stages[0].Tasks[0].Operators[0].Lag = 1500
		}), Well, []string{"its lag is 1,500 records."}, "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := Explain(c.facts)
			first := got[0]
			if first.Kind != c.kind {
				t.Fatalf("%q: %s, want %q", first.Kind, first.Text, c.kind)
			}
			rest := first.Text
			for _, words := range c.says {
				_, after, found := strings.Cut(rest, words)
				if !found {
					t.Fatalf("%q\ndoes not say, in its place, %q", first.Text, words)
				}
				rest = after
			}
			if !strings.Contains(first.Do, c.do) || strings.Contains(first.Text, "..") || strings.Contains(first.Text, "  ") {
				t.Errorf("%q\nto do: %q, want %q", first.Text, first.Do, c.do)
			}
			if c.check != nil && !c.check(first) {
				t.Errorf("%+v", first)
			}
		})
	}
}

func TestACauseIsReportedOnce(t *testing.T) {
	got := Explain(running(func(f *Facts) {
		behind(f)
		f.Checkpoint = Checkpoint{ID: 2, Began: ago(time.Minute)}
		f.Stages[2].Tasks[0].Owes = true
		f.Stages[2].Tasks[0].Operators[0].ExternalProblem = ExternalProblem{"refused", now, ago(time.Minute)}
		f.Stages[1].Tasks[0].Waited, f.DeadLetters, f.Failures, f.Error = 1, 5, 2, "it broke"
	}))
	var kinds []Reason
	for _, c := range got {
		kinds = append(kinds, c.Kind)
	}
	if want := []Reason{SinkAway, Restarts, Refuses}; !slices.Equal(kinds, want) {
		t.Errorf("%v, want %v", kinds, want)
	}
}

// Tasks start and stop while facts are collected, so Explain must return a cause whatever is missing.
func TestIncompleteFactsStillProduceACause(t *testing.T) {
	for _, f := range []*Facts{{}, {State: "running"}, {State: "running", Stages: []Stage{{To: []int{0}}}},
		{State: "running", Now: now, Checkpoint: Checkpoint{ID: 1}, Behind: ago(time.Hour), Stages: []Stage{{To: []int{1}, Tasks: []Task{{Waited: 1, Owes: true}}}, {To: []int{0}, Tasks: []Task{{Waited: 1, Owes: true}}}}}} {
		if got := Explain(f); len(got) == 0 || got[0].Text == "" || got[0].Kind == "" {
			t.Errorf("%+v: %+v", f, got)
		}
	}
}

func TestACanaryIsReportedLastWithItsDeadLetters(t *testing.T) {
	for _, c := range []struct {
		canary Canary
		want   []string
		not    string
	}{
		{Canary{Share: "5%", Since: ago(time.Hour), Others: 3, New: Code{Records: 50}, Old: Code{Records: 950}}, []string{"A canary runs the new code for 5% of the keys, and all other keys use revision 3."}, "dead"},
		{Canary{Share: "5%", Others: 3, New: Code{50, 1}, Old: Code{950, 19}}, nil, "dead"}, // the same share of dead letters
		{Canary{Share: "5%", Others: 3, New: Code{50, 20}, Old: Code{950, 2}}, []string{"The canary rejected 20 of 50 records as dead letters, compared with 2 of 950 for the old code."}, "are none"},
	} {
		all := Explain(running(func(f *Facts) { f.Canary = c.canary }))
		last := all[len(all)-1]
		if last.Kind != HasCanary || !last.Since.Equal(c.canary.Since) || strings.Contains(last.Text, c.not) || !strings.Contains(last.Do, "weir pipeline rollback p") {
			t.Errorf("%+v: %+v", c.canary, all)
		}
		for _, want := range c.want {
			if !strings.Contains(last.Text, want) {
				t.Errorf("%q does not say %q", last.Text, want)
			}
		}
	}
	if all := Explain(running(func(f *Facts) { f.TakenBack = Rollback{Revision: 4, Reason: "trap", Canary: true} })); !strings.Contains(all[len(all)-1].Text, "failed as a canary") {
		t.Errorf("%+v", all)
	}
}

func TestLateRowsAndSilentSourcesAreReported(t *testing.T) {
	kinds := func(f *Facts) (out []Reason) {
		for _, c := range Explain(f) {
			out = append(out, c.Kind)
		}
		return out
	}
	late := []LateRows{{Operator: "count", Rows: 3}}
	if got := kinds(&Facts{Asleep: true, LateRows: late}); !slices.Equal(got, []Reason{Sleeps, DropsLate}) {
		t.Errorf("asleep: %v", got)
	}
	if got := kinds(running(func(f *Facts) {
		f.LateRows = late
		for i := range f.Stages[0].Tasks {
			f.Stages[0].Tasks[i].Operators[0].Splits.Idle = true
		}
	})); !slices.Equal(got, []Reason{Well, DropsLate, IdleSource}) {
		t.Errorf("with an idle source: %v", got)
	}
	got := Explain(running(func(f *Facts) {
		f.ByEventTime = true
		f.Stages[0].Tasks[0].Operators[0].Splits = Splits{Reads: 1, Slow: "0", SlowAt: now, Ahead: now}
		f.Stages[0].Tasks[1].Operators[0].Splits = Splits{Reads: 1, Slow: "0", Blocking: true}
	}))[0]
	if got.Kind != EventTime || !strings.Contains(got.Text, "There is no watermark yet: source flights has no new records") {
		t.Errorf("with a silent source: %+v", got)
	}
}
