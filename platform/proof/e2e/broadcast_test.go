package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"connectrpc.com/connect"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

const judgeFile = `
pipeline: chaos
module: rules
parallelism: 2
checkpoint: {interval: 200ms, min_pause: 20ms}
sources:
  steps: {topic: steps, format: columns, columns: "` + StepColumns + `"}
  rules: {topic: rules, columns: "maker:int64,n:int64"}
operators:
  judge: {function: judge, inputs: {steps: steps, rules: {from: rules, broadcast: true}}}
sinks:
  known: {topic: known, input: judge, format: columns, key: key}
`

// beforeAll is the fraction of the rows by which all rules have been published.
const beforeAll = 0.7

// makers equals ruleguest.Makers. Each maker writes to its own partition.
const makers = 3

// makeRules publishes the rules of each maker, including invalid ones, as fast as share allows.
func makeRules(ctx context.Context, js jetstream.JetStream, stream string, maker, rules int, share func() float64) (bad int, err error) {
	subject, last := fmt.Sprintf("weir.t.%s.rules.%d.r", Namespace, maker), uint64(0)
	publish := func(n int) {
		if err == nil {
			last, err = store(ctx, js, stream, &nats.Msg{Subject: subject, Data: fmt.Appendf(nil, `{"maker":%d,"n":%d}`, maker, n)}, last)
		}
	}
	for n := 1; n <= rules && err == nil; n++ {
		for float64(n) > share()*float64(rules) && err == nil {
			err = pause(ctx, retryAfter)
		}
		if n%40 == 0 {
			publish(n + 7)
			bad++
		}
		publish(n)
	}
	return bad, err
}

// ruleOrder is the order of the rules, as the rows report it. It must be the same in all tasks and across crashes.
// Otherwise, two rows that saw the same number of rules would have seen different ones.
type ruleOrder struct {
	byCount map[int64][4]int64 // the count of each maker, and the sequence
	most    map[string]int64   // how many rules the last row of a key saw
	Problem Mismatch
}

func (o *ruleOrder) row(key string, made [makers]int64, all, sequence int64) {
	knows := [4]int64{made[0], made[1], made[2], sequence}
	if before, seen := o.byCount[all]; seen && before != knows {
		o.Problem.add("key %s knows %d rules as %v, another one as %v", key, all, knows, before)
	}
	o.byCount[all] = knows
	if made[0]+made[1]+made[2] != all {
		o.Problem.add("key %s knows rules up to %v, and %d of them", key, made, all)
	}
	if all < o.most[key] {
		o.Problem.add("key %s knows %d rules after %d", key, all, o.most[key])
	}
	o.most[key] = all
}

// follow checks that consecutive counts differ by one rule.
func (o *ruleOrder) follow() {
	for all, knows := range o.byCount {
		before, seen := o.byCount[all-1]
		if !seen {
			continue
		}
		maker := 0
		for maker < makers-1 && knows[maker] == before[maker] {
			maker++
		}
		want := before
		want[maker]++
		want[3] = before[3]*31 + int64(maker) + 1
		if want != knows {
			o.Problem.add("%d rules are %v, after %v", all, knows, before)
		}
	}
}

func TestRulesReachAllTasksInOneOrderThroughKillsAndRescaling(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w := alone(t)
	module := w.pushRuleGuest(t)
	streams := map[string]string{"rules": w.topic(t, "rules", makers), "steps": w.topic(t, "steps", 8), "known": w.topic(t, "known", 8)}
	w.apply(t, "%s", judgeFile)
	w.state(t, "chaos", "running")

	const rules, rows, keys = 600, 30_000, 300
	load := NewWorkload(29, rows, keys, 8)
	feed, err := StartFeed(t.Context(), w.nc, streams["steps"], "steps", load)
	if err != nil {
		t.Fatal(err)
	}
	js, err := jetstream.New(w.nc)
	if err != nil {
		t.Fatal(err)
	}
	type made struct {
		bad int
		err error
	}
	done := make(chan made, makers)
	for maker := range makers {
		go func() {
			bad, err := makeRules(t.Context(), js, streams["rules"], maker, rules, func() float64 { return feed.share() / beforeAll })
			done <- made{bad, err}
		}()
	}
	const kill, code = 0, -1
	events, width := []int{5, code, kill, 1, 3, code, kill}, 2
	for i, parallelism := range events {
		last := uint64(0)
		for part := range 10 { // so that rows and rules alternate
			last = w.state(t, "chaos", "running").LastCheckpoint.GetId()
			feed.Allow(beforeAll * (float64(i) + float64(part+1)/10) / float64(len(events)))
			if err := pause(t.Context(), pollEvery); err != nil {
				t.Fatal(err)
			}
		}
		w.waitFor(t, "chaos", "to take a checkpoint", func(s *weirv1.PipelineStatus) bool {
			return s.Pipeline.State == "running" && s.LastCheckpoint.GetId() > last
		})
		switch parallelism {
		case kill:
			w.restartAt(t, Death{})
		case code:
			attempt := w.waitFor(t, "chaos", "to have its width", func(s *weirv1.PipelineStatus) bool {
				return s.Pipeline.State == "running" && int(s.Pipeline.RunningParallelism) == width
			}).Pipeline.Attempt
			w.pushVersion(t, "rules", module, "version", fmt.Sprint(i))
			p, err := w.client.Apply(t.Context(), strings.Replace(judgeFile, "parallelism: 2", fmt.Sprint("parallelism: ", width), 1))
			if err != nil {
				t.Fatal(err)
			}
			if s := w.waitFor(t, "chaos", "to run the new code", runsCode(p.Revision)); s.Pipeline.Attempt != attempt {
				t.Errorf("attempt %d became %d: the tasks were stopped", attempt, s.Pipeline.Attempt)
			}
		default:
			if err := insist(t.Context(), patience, func(ctx context.Context) error { return w.client.Rescale(ctx, "chaos", parallelism) }); err != nil {
				t.Fatal(err)
			}
			width = parallelism
		}
	}
	bad := 0
	for range makers {
		m := <-done
		if m.err != nil {
			t.Fatal(m.err)
		}
		bad += m.bad
	}
	// In a checkpoint that contains all rules, the barrier followed them in every task.
	if err := insist(t.Context(), patience, func(ctx context.Context) error {
		out, err := w.setup.Weir(ctx, nil, "state", "get", "chaos", "broadcast.judge", "", "--state", "order")
		if err == nil && !strings.Contains(out, fmt.Sprintf(`"all":%d,`, makers*rules)) {
			err = fmt.Errorf("not all rules are known: %s", out)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	later := rows - int(feed.Fed.Load()) - load.Partitions*maxFrameRows // excluding the rows in flight
	feed.Allow(1)
	if err := feed.Wait(); err != nil {
		t.Fatal(err)
	}

	o := ruleOrder{byCount: map[int64][4]int64{}, most: map[string]int64{}}
	seqs, total, informed := map[string]int64{}, 0, 0
	w.follow(t, streams["known"], func(m Message) error {
		c := m.Frame.Columns
		for r := range m.Frame.Rows {
			key, seq := strings.Clone(c[0].StringAt(r)), c[1].IntAt(r)
			if seqs[key]++; seqs[key] != seq || c[7].Bool(r) {
				o.Problem.add("key %s has %d where %d was to come, gap: %t", key, seq, seqs[key], c[7].Bool(r))
			}
			o.row(key, [makers]int64{c[2].IntAt(r), c[3].IntAt(r), c[4].IntAt(r)}, c[5].IntAt(r), c[6].IntAt(r))
			if total++; c[5].IntAt(r) == makers*rules {
				informed++
			}
		}
		return nil
	}, func() bool { return total >= rows || len(o.Problem.Lines) > 0 })
	o.follow()
	if err := o.Problem.orNil(); err != nil {
		t.Error(err)
	}
	if informed < later || later < keys || len(o.byCount) < 5 {
		t.Errorf("%d of %d rows know all rules, %d came after them; rows have seen %d counts", informed, total, later, len(o.byCount))
	}
	r, err := w.client.Pipelines.ListDeadLetters(t.Context(), connect.NewRequest(&weirv1.ListDeadLettersRequest{Namespace: Namespace, Name: "chaos", Limit: 1000}))
	if err != nil {
		t.Fatal(err)
	}
	if got := len(r.Msg.GetLetters()); got != bad {
		t.Errorf("%d dead letters for %d bad rules", got, bad)
	}
}

func (w *world) pushRuleGuest(t *testing.T) (module string) {
	root, err := Root()
	if err != nil {
		t.Fatal(err)
	}
	if module, err = buildModule(t.Context(), root, t.TempDir(), "ruleguest"); err != nil {
		t.Fatal(err)
	}
	if err := w.client.PushModule(t.Context(), "rules", module); err != nil {
		t.Fatal(err)
	}
	return module
}

func TestTheFirstRowSeesTheWholeBacklogOfRules(t *testing.T) {
	w := alone(t)
	w.pushRuleGuest(t)
	w.topic(t, "rules", 1)
	steps, known := w.topic(t, "steps", 1), w.topic(t, "known", 1)
	const rules = 100_000
	var records []*weirv1.Record
	for n := range rules {
		if records = append(records, &weirv1.Record{Value: fmt.Appendf(nil, `{"maker":0,"n":%d}`, n+1)}); len(records) == 1000 {
			w.publish(t, "rules", records)
			records = nil
		}
	}
	w.feedAll(t, steps, "steps", NewWorkload(29, 10, 2, 1))
	w.apply(t, "%s", judgeFile)
	seen := int64(-1)
	w.follow(t, known, func(m Message) error {
		seen = m.Frame.Columns[5].IntAt(0)
		return nil
	}, func() bool { return seen >= 0 })
	if seen != rules {
		t.Errorf("the first row saw %d rules, want %d", seen, rules)
	}
}
