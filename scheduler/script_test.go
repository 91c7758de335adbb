package scheduler

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/raftmeta/catalog"
)

var rewrite = flag.Bool("rewrite", false, "write what the scripts give now into testdata")

// TestScriptsGiveTheActionsThatTheyName runs testdata/*.txt: a line is an event,
// indented lines are the actions that came out. Proposals are applied to a real
// catalog at once, unless `hold` keeps their answers back until `release`. Workers
// are named by epoch, in the order of their registration; times are milliseconds.
func TestScriptsGiveTheActionsThatTheyName(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			s := &script{t: t, state: newCatalog(), core: New(), now: second}
			for line := range strings.Lines(string(want)) {
				if !strings.HasPrefix(line, "    ") {
					s.line(strings.TrimRight(line, "\n"))
				}
			}
			if *rewrite {
				if err := os.WriteFile(file, []byte(s.out.String()), 0o600); err != nil {
					t.Fatal(err)
				}
				return
			}
			wantLines, gotLines := strings.Split(string(want), "\n"), strings.Split(s.out.String(), "\n")
			for i := range max(len(wantLines), len(gotLines)) {
				if i >= len(wantLines) || i >= len(gotLines) || wantLines[i] != gotLines[i] {
					t.Fatalf("%s:%d\n got %q\nwant %q", file, i+1, gotLines[min(i, len(gotLines)-1)], wantLines[min(i, len(wantLines)-1)])
				}
			}
		})
	}
}

type script struct {
	t       *testing.T
	state   *catalog.State
	core    *Core
	now     int64
	out     strings.Builder
	holding bool
	lost    bool // answers say that the outcome is unknown
	held    []Event
}

func (s *script) apply(c catalog.Command) {
	next, result, err := s.state.Apply(c)
	if err != nil {
		s.t.Fatalf("apply %s: %v", catalog.Name(c), err)
	}
	s.state = next
	s.step(CatalogChanged{State: s.state, Changes: result.Changes})
}

func (s *script) step(e Event) {
	for _, a := range s.core.Step(s.now, e) {
		fmt.Fprintf(&s.out, "    %s\n", s.action(a))
		if p, ok := a.(Propose); ok {
			next, result, err := s.state.Apply(p.Command)
			if s.lost {
				err = errors.New("outcome unknown")
			}
			s.state = next
			s.held = append(s.held, CatalogChanged{State: next, Changes: result.Changes}, Proposed{Token: p.Token, Result: result, Err: err, State: next})
		}
	}
	for !s.holding && len(s.held) > 0 {
		e := s.held[0]
		s.held = s.held[1:]
		s.step(e)
	}
}

func (s *script) action(a Action) string {
	switch a := a.(type) {
	case Propose:
		return "propose " + s.command(a.Command)
	case Trigger:
		return fmt.Sprintf("trigger %s checkpoint %d of %s attempt %d on workers %v", a.Kind, a.ID, a.UID, a.Attempt, a.Workers)
	case Prepare:
		if a.Attempt != 0 {
			return fmt.Sprintf("open revision %d of %s beside attempt %d on workers %v, trial %t", a.Revision, a.UID, a.Attempt, a.Workers, a.Trial)
		}
		return fmt.Sprintf("prepare revision %d of %s on workers %v", a.Revision, a.UID, a.Workers)
	case WriteManifest:
		if a.Same {
			return fmt.Sprintf("write manifest %d of %s attempt %d if it is not the same as %s", a.ID, a.UID, a.Attempt, a.Previous.Short())
		}
		return fmt.Sprintf("write manifest %d of %s attempt %d, %d parts, after %s", a.ID, a.UID, a.Attempt, len(a.Parts), a.Previous.Short())
	case Abort:
		return fmt.Sprintf("abort checkpoint %d of %s attempt %d on workers %v: %s", a.ID, a.UID, a.Attempt, a.Workers, a.Reason)
	case WriteSavepoint:
		return fmt.Sprintf("write savepoint of %s checkpoint %d", a.UID, a.Checkpoint.ID)
	case SavepointDone:
		return fmt.Sprintf("savepoint done of %s token %d: %q %v", a.UID, a.Token, a.ID, a.Err)
	case Listen:
		return fmt.Sprintf("listen for %s behind checkpoint %d", a.UID, a.Checkpoint.ID)
	case Hush:
		return "hush for " + a.UID
	case Notify:
		return fmt.Sprintf("notify %s %s: %s", a.Level, a.UID, a.Text)
	}
	return fmt.Sprintf("%T", a)
}

func (s *script) command(c catalog.Command) string {
	switch c := c.(type) {
	case *catalog.StartAttempt:
		var slots []uint64
		for i := range c.Slots.Len() {
			slots = append(slots, c.Slots.Worker(i))
		}
		return fmt.Sprintf("attempt %d of %s at revision %d on workers %v, regions %v", c.Attempt, c.UID, c.Revision, slots, c.Regions)
	case *catalog.SetJobState:
		text := fmt.Sprintf("%s is %s", c.UID, c.To)
		if c.Rest {
			text += " to sleep"
		}
		if c.RetryAt != 0 {
			text += fmt.Sprintf(" after failure %d until %d ms", c.Failures, c.RetryAt/millisecond)
		}
		if c.Error != nil {
			text += fmt.Sprintf(" because (%s) %s", c.Error.Class, c.Error.Text)
		}
		return text
	case *catalog.CommitCheckpoints:
		text := "commit"
		for _, i := range c.Items {
			text += fmt.Sprintf(" %s:%d", i.UID, i.ID)
			if i.Published != 0 {
				text += fmt.Sprintf(" with %d published", i.Published)
			}
			if i.LastTransaction != 0 {
				text += fmt.Sprintf(" with transactions up to %d", i.LastTransaction)
			}
			if i.Revision != 0 {
				text += fmt.Sprintf(", behind which it runs revision %d", i.Revision)
			}
		}
		return text
	case *catalog.TakeBack:
		return fmt.Sprintf("take back revision %d of %s because (%s) %s", c.Revision, c.UID, c.Error.Class, c.Error.Text)
	case *catalog.PublishCheckpoints:
		text := "published"
		for _, i := range c.Items {
			text += fmt.Sprintf(" %s:%d", i.UID, i.ID)
		}
		return text
	case *catalog.PutToSleep:
		return fmt.Sprintf("%s sleeps at checkpoint %d, timer at %d ms", c.UID, c.Checkpoint, c.NextTimer/millisecond)
	case *catalog.ReserveCheckpoints:
		return fmt.Sprintf("reserve %d ids for %s", c.Count, c.UID)
	case *catalog.RemoveWorker:
		return fmt.Sprintf("remove worker %d: %s", c.Epoch, c.Reason)
	case *catalog.CreateSavepoint:
		return fmt.Sprintf("savepoint of %s checkpoint %d %q", c.UID, c.Checkpoint, c.Label)
	}
	return catalog.Name(c)
}

func (s *script) number(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		s.t.Fatal(err)
	}
	return n
}

func (s *script) line(line string) {
	s.out.WriteString(line + "\n")
	if line == "" || line[0] == '#' {
		return
	}
	f := strings.Fields(line)
	arg := func(i int) string {
		if i < len(f) {
			return f[i]
		}
		return ""
	}
	var attempt uint64
	if p, ok := s.state.Pipeline(arg(1)); ok {
		attempt = p.Job.Attempt
	}
	each := func(make func(epoch uint64) Event) {
		for _, w := range f[2:] {
			s.step(make(s.number(w)))
		}
	}
	switch f[0] {
	case "at":
		s.now = int64(s.number(f[1])) * millisecond
		s.step(Tick{})
	case "lead":
		s.holding, s.held = false, nil
		s.core = New()
		s.step(BecameLeader{Seed: 1, State: s.state})
	case "cpus":
		s.core.OnDemand(int(s.number(f[1])))
	case "needs":
		s.step(CheckpointNeeded{UID: f[1], Attempt: attempt, After: s.number(f[2]), Urgent: arg(3) == "urgent"})
	case "relaxed":
		if got := s.core.Relaxed(); got != (f[1] == "yes") {
			s.t.Errorf("at %d ms, Relaxed is %t", s.now/millisecond, got)
		}
	case "hold":
		s.holding = true
	case "release":
		s.holding = false
		s.step(Tick{})
	case "lose":
		s.lost = f[1] == "answers"
	case "worker":
		s.apply(&catalog.RegisterWorker{At: s.now, ID: f[1], Slots: int(s.number(f[2])), Node: arg(3), Level: s.state.Settings.Level})
	case "limit":
		s.apply(&catalog.SetLimits{At: s.now, Namespace: "default", Limits: catalog.LimitChange{Slots: new(int(s.number(f[1])))}})
	case "drain":
		s.apply(&catalog.DrainWorker{At: s.now, Epoch: s.number(f[1])})
	case "pipeline":
		s.pipeline(f)
	case "desired":
		s.apply(&catalog.SetDesired{At: s.now, UID: f[1], Desired: catalog.Desired(f[2])})
	case "ready":
		each(func(w uint64) Event { return TasksReady{Worker: w, UID: f[1], Attempt: attempt} })
	case "ended":
		each(func(w uint64) Event { return SourcesEnded{Worker: w, UID: f[1], Attempt: attempt} })
	case "seen":
		for _, w := range f[1:] {
			s.step(WorkerSeen{Worker: s.number(w)})
		}
	case "progress":
		s.step(WorkerSeen{Worker: s.number(f[2]), Progress: []Progress{{UID: f[1], Attempt: attempt, Count: s.number(f[3])}}})
	case "still":
		s.step(WorkerSeen{Worker: s.number(f[2]), Progress: []Progress{{UID: f[1], Attempt: attempt, Count: s.number(f[3]), Still: true}}})
	case "called":
		s.step(Called{UID: f[1], Attempt: attempt, News: arg(2) != "", Blind: arg(2) == "blind", Deferrable: arg(2) == "input"})
	case "ack":
		if arg(5) != "" {
			attempt = s.number(f[5])
		}
		part := Part{Inline: []byte{1}, Prepared: arg(4) == "prepared"}
		if same, ok := strings.CutPrefix(arg(4), "same:"); ok {
			part.Same = s.number(same)
		}
		if last, ok := strings.CutPrefix(arg(4), "spilled:"); ok {
			part.Prepared, part.LastTransaction = true, s.number(last)
		}
		if ms, ok := strings.CutPrefix(arg(4), "every:"); ok {
			part.MinInterval = int64(s.number(ms)) * millisecond
		}
		if ms, ok := strings.CutPrefix(arg(4), "postpone:"); ok {
			part.MinInterval, part.Postpones = int64(s.number(ms))*millisecond, true
		}
		if ms, ok := strings.CutPrefix(arg(4), "cost:"); ok {
			part.Cost = int64(s.number(ms)) * millisecond
		}
		s.step(Ack{Worker: s.number(f[2]), UID: f[1], Attempt: attempt, ID: s.number(f[3]), Part: part})
	case "held":
		held := CheckpointHeld{Worker: s.number(f[2]), UID: f[1], Attempt: attempt, ID: s.number(f[3]), Kind: CheckpointKind(f[4])}
		if arg(5) != "" {
			held.Revision = s.number(f[5])
		}
		s.step(held)
	case "decline":
		s.step(Decline{Worker: s.number(f[2]), UID: f[1], Attempt: attempt, ID: s.number(f[3]), Reason: strings.Join(f[4:], " ")})
	case "holds":
		s.step(Holding{Worker: s.number(f[2]), UID: f[1], Attempt: attempt, ID: s.number(f[3]), Tasks: []string{strings.Join(f[4:], " ")}})
	case "handles": // what a worker still waits for gets on
		s.step(Holding{Worker: s.number(f[2]), UID: f[1], Attempt: attempt, ID: s.number(f[3]), Handled: s.number(f[4]), Tasks: []string{strings.Join(f[5:], " ")}})
	case "manifest":
		e := ManifestWritten{UID: f[1], Attempt: attempt, ID: s.number(f[2]), Digest: digest(s.number(f[2]))}
		if arg(3) == "same" {
			e.Digest, e.Same = catalog.Digest{}, true
		} else if arg(3) != "" {
			e.NextTimer = int64(s.number(f[3])) * millisecond
		}
		s.step(e)
	case "manifest-failed":
		s.step(ManifestFailed{UID: f[1], Attempt: attempt, ID: s.number(f[2]), Reason: strings.Join(f[3:], " ")})
	case "hears", "prepared", "opened":
		p, _ := s.state.Pipeline(f[1])
		each(func(w uint64) Event {
			return Prepared{Worker: w, UID: f[1], Revision: p.Current.Number, Done: f[0] != "hears", Ready: f[0] == "opened"}
		})
	case "clock":
		s.core.Ahead(int64(s.number(f[1]))*millisecond - s.now)
	case "published":
		s.step(OutputPublished{Worker: s.number(f[2]), UID: f[1], Attempt: attempt, ID: s.number(f[3])})
	case "failed":
		p, _ := s.state.Pipeline(f[1])
		r := int(s.number(f[2]))
		s.step(TaskFailed{UID: f[1], Region: r, Attempt: p.Job.Regions[r], Class: catalog.ErrorClass(f[3]), Text: strings.Join(f[4:], " ")})
	case "died", "canary": // of its own code, or of that which some keys have
		p, _ := s.state.Pipeline(f[1])
		s.step(TaskFailed{UID: f[1], Attempt: p.Job.Regions[0], Class: catalog.ErrorUser, Text: strings.Join(f[2:], " "), Own: true, Canary: f[0] == "canary"})
	case "connected":
		s.step(WorkerConnected{Worker: s.number(f[1])})
	case "closed":
		s.step(WorkerClosed{Worker: s.number(f[1])})
	case "savepoint":
		s.step(SavepointRequested{UID: f[1], Label: arg(2), Token: 7})
	case "savepoint-written":
		s.step(SavepointWritten{UID: f[1], Token: 7, Digest: digest(s.number(f[2])), Reason: strings.Join(f[3:], " ")})
	case "delete":
		s.apply(&catalog.DeletePipeline{At: s.now, UID: f[1]})
	case "state":
		p, ok := s.state.Pipeline(f[1])
		if !ok {
			s.t.Fatalf("no pipeline %s", f[1])
		}
		last := uint64(0)
		if p.Job.Last != nil {
			last = p.Job.Last.ID
		}
		status, _ := s.core.Status(f[1])
		fmt.Fprintf(&s.out, "    %s, attempt %d, regions %v, checkpoint %d, published %d, failures %d, held by %q\n",
			p.Job.State, p.Job.Attempt, p.Job.Regions, last, p.Job.Publish, p.Job.Failures, status.HeldBy)
	default:
		s.t.Fatalf("no event %q", f[0])
	}
}

func (s *script) pipeline(f []string) {
	rev := catalog.Revision{Graph: digest(s.state.Revision + 1), Spec: digest(1), Delivery: catalog.ExactlyOnce}
	byLoad, alike, asleep := false, false, false
	for _, option := range f[2:] {
		name, value, _ := strings.Cut(option, "=")
		switch name {
		case "widths":
			for _, w := range strings.Split(value, ",") {
				rev.Widths = append(rev.Widths, int(s.number(w)))
			}
		case "interval":
			rev.IntervalMs = int64(s.number(value))
		case "timeout":
			rev.TimeoutMs = int64(s.number(value))
		case "sleep":
			rev.SleepMs = int64(s.number(value))
		case "freshness":
			rev.Freshness = catalog.Freshness{Ms: int64(s.number(value)), OnePass: true}
		case "load": // the most that it may choose; "chosen" behind it: it has
			most, chosen, _ := strings.Cut(value, ",")
			rev.Load, byLoad = &catalog.Load{Least: 1, Most: int(s.number(most)), Width: rev.Widths[0]}, chosen != ""
		case "canary":
			rev.Canary = int(s.number(value))
		case "alike":
			alike = true
		case "asleep":
			asleep = true
		case "max_restarts":
			rev.MaxRestart = int(s.number(value))
		default:
			s.t.Fatalf("no option %q", name)
		}
	}
	s.apply(&catalog.ApplyPipeline{At: s.now, Namespace: "default", Name: f[1], Revision: rev, ByLoad: byLoad, Alike: alike, Asleep: asleep})
}

// newCatalog returns an empty catalog in this release's format.
func newCatalog() *catalog.State {
	state, _, _ := catalog.New().Apply(&catalog.RaiseLevel{Level: catalog.Format})
	return state
}
