package udf

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/manifest"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/state"
)

// hashes returns the hashes of string keys.
func (r *rig) hashes(keys ...string) []uint64 {
	var rows []operatortest.Row
	for _, k := range keys {
		rows = append(rows, operatortest.Of(0, k, ""))
	}
	b := operatortest.Batch(nil, r.inputs[0], rows)
	defer b.Release()
	keyer, err := batch.NewKeyer(r.inputs[0], []string{r.inputs[0].Fields[0].Name})
	if err == nil {
		err = keyer.Encode(b)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	return slices.Clone(keyer.Hashes)
}

func TestCanaryShareIsUniformAcrossKeyGroupsAndMonotonic(t *testing.T) {
	const keys = 1 << 20
	for _, share := range []int{1, 100, 500, 5000, 9999} {
		less, more := Canary{Share: share}, Canary{Share: min(share+700, AllKeys)}
		var all, group [256]int
		total := 0
		for i := range keys {
			h := key.Hash(fmt.Appendf(nil, "key %d", i))
			g := key.Group(h)
			all[g]++
			if less.Takes(h) {
				total++
				group[g]++
				if !more.Takes(h) {
					t.Fatalf("a key of %d in 10,000 is not among %d", share, more.Share)
				}
			}
		}
		if want := float64(keys) * float64(share) / AllKeys; float64(total) < 0.5*want || float64(total) > 1.5*want {
			t.Errorf("%d in 10,000 are %d of %d keys, want about %.0f", share, total, keys, want)
		}
		for g := range group {
			want := float64(all[g]) * float64(share) / AllKeys
			if want > 100 && (float64(group[g]) < 0.5*want || float64(group[g]) > 1.5*want) {
				t.Errorf("%d in 10,000: %d of %d keys of group %d, want about %.0f", share, group[g], all[g], g, want)
			}
		}
	}
}

const newCode = `{"Name":"new: "}`

// one strips the version's name from the output rows, and fails if the wrong version handled a key.
func (r *rig) one(c *Canary) {
	r.t.Helper()
	for i, row := range r.rows[0] {
		key, text := row.Values[0].(string), row.Values[1].(string)
		rest, isNew := strings.CutPrefix(text, "new: ")
		if _, isAt := strings.CutPrefix(text, "at "); isAt { // contains no version name
			continue
		}
		if want := c.Takes(r.hashes(key)[0]); want != isNew {
			r.t.Fatalf("row %d of key %q is %q, the key has the new code: %t", i, key, text, want)
		}
		r.rows[0][i].Values[1] = rest
	}
}

// Two versions on one state produce the same result as one, with restores at any point. Rows, timers of both kinds and
// state go to the version for their key.
func TestEachKeyHasOneCodeAndTheStateThatItHad(t *testing.T) {
	seen := [2]int{}
	eachHistory(t, func(t *testing.T, rng *rand.Rand, steps []step, want *model) {
		shares := []int{0, 2000 + rng.IntN(6000), 2000 + rng.IntN(6000), 0} // the last 0 is a rollback
		var segments [][]state.Entry
		kept := make([][]operatortest.Row, 3)
		rest := steps
		for i, share := range shares {
			p, c := plan{function: "script", segments: segments}, &Canary{Share: share}
			if share > 0 {
				p.canary = &canaryPlan{share, newCode}
			}
			r := open(t, p)
			for upTo := len(steps) * (len(shares) - 1 - i) / len(shares); len(rest) > upTo; {
				rest = r.play(rng, rest, 60)
			}
			segments = append(segments, r.barrier())
			if m := r.meter.Canary.Load(); m != nil {
				for code := range m.Codes {
					seen[code] += int(m.Codes[code].Records.Load())
				}
			}
			r.one(c)
			for i := range kept {
				kept[i] = append(kept[i], r.rows[i]...)
			}
			r.rows = kept
			r.close()
			if i == len(shares)-1 {
				r.same(fmt.Sprint("with shares ", shares), want)
			}
		}
	})
	if seen[ofCanary] == 0 || seen[ofOthers] == 0 {
		t.Errorf("the codes had %v records", seen)
	}
}

// takeOver replaces the rig's operator with one that has another configuration, as a task does.
func (r *rig) takeOver(config Config, trial bool) error {
	r.t.Helper()
	next, about := New(r.deps), *r.ctx
	about.Config, about.Trial = config.text(), trial
	if err := next.Follows(r.Operator, about.Config); err != nil {
		return err
	}
	if err := next.Open(&about); err != nil {
		return errors.Join(err, next.Close())
	}
	r.barrier()
	next.Succeed(r.Operator)
	if err := r.Operator.Close(); err != nil {
		return err
	}
	r.Operator = next
	return nil
}

func TestACanaryIsAddedExpandedAndRemovedWhileTheTaskRuns(t *testing.T) {
	alive(t)
	r := open(t, plan{function: "script"})
	var keys []string
	for i := range 200 {
		keys = append(keys, fmt.Sprint("key ", i))
	}
	want, mark := int64(0), int64(0)
	round := func(share int) (fresh int) {
		t.Helper()
		r.rows[0] = nil
		var rows []operatortest.Row
		for _, k := range keys {
			rows = append(rows, operatortest.Of(5, k, fmt.Sprintf("add 1; first %d", mark+10)))
		}
		r.send(0, rows...)
		mark += 10
		r.event(mark)
		want++
		if len(r.rows[0]) != 2*len(keys) {
			t.Fatalf("%d rows", len(r.rows[0]))
		}
		for _, row := range r.rows[0] {
			if strings.HasPrefix(row.Values[1].(string), "new: ") {
				fresh++
			}
		}
		r.one(&Canary{Share: share})
		for _, row := range r.rows[0] {
			if text := row.Values[1]; text != fmt.Sprint("sum ", want) && text != fmt.Sprint("first ", mark) {
				t.Errorf("%s, want a sum of %d or a timer at %d", row, want, mark)
			}
		}
		if r.marks[len(r.marks)-1].Time != mark {
			t.Errorf("the watermark is %d, want %d", r.marks[len(r.marks)-1].Time, mark)
		}
		return fresh
	}
	old := r.config
	round(0)
	last := 0
	for _, share := range []int{1000, 5000, 9000} {
		canary := old
		canary.Config, canary.Canary = []byte(newCode), &Canary{Share: share, Others: old}
		calls := r.meter.GuestCalls.Load()
		if err := r.takeOver(canary, false); err != nil {
			t.Fatal(err)
		}
		fresh := round(share)
		if fresh <= last {
			t.Errorf("a share of %d has %d rows, a smaller one had %d", share, fresh, last)
		}
		last = fresh
		m := r.meter.Canary.Load()
		if m == nil || m.Share != share || int(m.Codes[ofCanary].Records.Load()) != fresh/2 || int(m.Codes[ofOthers].Records.Load()) != len(keys)-fresh/2 || m.Codes[ofCanary].Nanos.Load() == 0 {
			t.Errorf("it counts %+v, and %d rows are of the new code", m, fresh)
		}
		if now := r.meter.GuestCalls.Load(); now <= calls {
			t.Errorf("%d calls are counted after %d", now, calls)
		}
	}
	if err := r.takeOver(old, false); err != nil {
		t.Fatal(err)
	}
	if round(0) != 0 || r.meter.Canary.Load() != nil {
		t.Error("the canary is still there")
	}
}

func TestACanaryThatFailsOnItsRecordsIsBlamed(t *testing.T) {
	const dies, refuses, works = `{"Dies":true}`, `{"Fails":"no thanks"}`, newCode
	for name, c := range map[string]struct {
		code    string
		trial   bool
		failing bool   // without dead letters
		script  string // of all records
		keys    int
		want    string // empty if no failure is expected
		canary  bool   // the canary is at fault
	}{
		"dies on trial":                    {code: dies, trial: true, script: "add 1", keys: 200, want: "crashed on every record since this revision started", canary: true},
		"dies later":                       {code: dies, script: "add 1", keys: 200, want: "fails on every record", canary: true},
		"refuses all, as scripts do":       {code: refuses, script: "add 1", keys: 200, want: "while the previous code processed", canary: true},
		"refuses what the other does, too": {code: works, script: "fail it is bad", keys: 200},
		"refuses a single key's":           {code: refuses, script: "add 1", keys: 1},
		"works":                            {code: works, trial: true, script: "add 1", keys: 200},
		"has no place for dead letters":    {code: refuses, failing: true, script: "add 1", keys: 200, want: "rejected a record", canary: true},
		"the other has none, either":       {code: works, failing: true, script: "fail it is bad", keys: 200, want: "rejected a record"},
	} {
		t.Run(name, func(t *testing.T) {
			alive(t)
			r := open(t, plan{function: "script", trial: c.trial, failing: c.failing, canary: &canaryPlan{5000, c.code}})
			var keys []string
			for i := 0; len(keys) < c.keys; i++ {
				k := fmt.Sprint("key ", i)
				if fresh := r.config.Canary.Takes(r.hashes(k)[0]); c.keys > 1 && (!c.failing || fresh == c.canary) || c.keys == 1 && fresh {
					keys = append(keys, k)
				}
			}
			var err error
			for round := 0; round < 5 && err == nil; round++ {
				var rows []operatortest.Row
				for _, k := range keys {
					rows = append(rows, operatortest.Of(0, k, c.script))
				}
				for len(rows) > 0 && err == nil { // in arrival order
					n := min(40, len(rows))
					err = r.try(0, rows[:n]...)
					rows = rows[n:]
				}
				if err == nil {
					var s, failed = r.Barrier(element.Barrier{ID: 1})
					if err = failed; err == nil {
						s.Keyed.Release()
					}
				}
			}
			var user *UserError
			if c.want == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if !errors.As(err, &user) || user.CanaryFault() != c.canary || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q, of the canary: %t", err, c.want, c.canary)
			}
		})
	}
}

func TestACanaryAllocatesNothingPerRecord(t *testing.T) {
	alive(t)
	r := open(t, plan{module: cModule, function: "count_sum", canary: &canaryPlan{share: 500}})
	r.discard = true
	batches := counted(r, 1000, 8)
	i := 0
	one := func() {
		if err := r.Process(0, batches[i%len(batches)].Retain()); err != nil {
			t.Fatal(err)
		}
		i++
	}
	for range 64 {
		one()
	}
	if n := testing.AllocsPerRun(200, one); n > 16 {
		t.Errorf("%.1f allocations in a batch of %d records", n, benchRows)
	}
	for _, b := range batches {
		b.Release()
	}
}

func TestOnlyFunctionsThatShareTheirKeysCanHaveACanary(t *testing.T) {
	keyed := func(change func(*manifest.Function)) *manifest.Function {
		f := &manifest.Function{Name: "f", Inputs: []manifest.Input{{Name: "in", Key: []string{"k"}}}, Timers: []manifest.Timer{{Name: "a"}, {Name: "b"}}}
		change(f)
		return f
	}
	same := keyed(func(*manifest.Function) {})
	for want, other := range map[string]*manifest.Function{
		"":       keyed(func(f *manifest.Function) { f.Doc = "other words" }),
		"no key": keyed(func(f *manifest.Function) { f.Inputs[0].Key = nil }),
		"broadcast inputs": keyed(func(f *manifest.Function) {
			f.Inputs = append(f.Inputs, manifest.Input{Name: "rules", Broadcast: true})
		}),
		"timer declarations have changed": keyed(func(f *manifest.Function) { f.Timers = f.Timers[:1] }),
	} {
		for _, err := range []error{FitsCanary(same, other), FitsCanary(other, same)} {
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
}
