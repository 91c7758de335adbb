package udf

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/platform/store/state/arena"
	"github.com/weirstream/weir/wasmhost"
)

// ruled is a running function with broadcast inputs: the operator that handles those inputs, and the function's own tasks.
type ruled struct {
	t      *testing.T
	keeper *rig
	tasks  []*rig
}

// relay forwards a keeper's changes to all tasks.
type relay struct{ *ruled }

func (r relay) Emit(port int, b *batch.Batch) error {
	if port != 0 {
		return (*collector)(r.keeper).Emit(port, b)
	}
	defer b.Release()
	for _, task := range r.tasks {
		if err := task.Process(1, b.Retain()); err != nil {
			return err
		}
	}
	return nil
}

func (relay) Watermark(element.Watermark) error { return nil }

// openRuled starts the function with the given number of tasks, from a checkpoint if there is one.
func openRuled(t *testing.T, tasks int, from []state.Entry, restored bool) *ruled {
	t.Helper()
	_, m, err := shared.Module(t.Context(), goModule)
	if err != nil {
		t.Fatal(err)
	}
	f := m.Function("ruled")
	all := &ruled{t: t}
	start := func(broadcast bool, inputs []*schema.Schema, output func(*rig) operator.Output) *rig {
		r := &rig{t: t, inputs: inputs, rows: make([][]operatortest.Row, 2), Operator: New(Deps{Modules: &shared})}
		descriptors := []state.Descriptor{}
		if broadcast {
			descriptors = []state.Descriptor{{Name: "rules", Form: state.Entries}}
		}
		if r.state, err = arena.Open(state.Options{Descriptors: descriptors}); err != nil {
			t.Fatal(err)
		}
		var items []snapshot.Item
		if broadcast && restored {
			items = []snapshot.Item{{Kind: "clock"}}
			for _, e := range from {
				if err := r.state.Load(e); err != nil {
					t.Fatal(err)
				}
			}
		}
		config, _ := json.Marshal(Config{Module: goModule, Function: "ruled", Broadcast: broadcast, DeadLetters: true})
		t.Cleanup(r.close)
		if broadcast {
			all.keeper = r
		}
		if err := r.start(&operator.Context{
			Identity: operator.Identity{Pipeline: "test", Operator: "ruled", Parallelism: 1, LastGroup: 255},
			Config:   config, Inputs: inputs, State: r.state, Output: output(r), Restored: items, Log: slog.New(slog.DiscardHandler),
			Clock: func() int64 { return r.now }, Wake: func() {}, Meter: &r.meter,
		}); err != nil {
			t.Fatal(err)
		}
		return r
	}
	for range tasks {
		all.tasks = append(all.tasks, start(false, []*schema.Schema{f.Inputs[0].Schema(), ChangeSchema}, func(r *rig) operator.Output { return (*collector)(r) }))
	}
	start(true, []*schema.Schema{f.Inputs[1].Schema()}, func(*rig) operator.Output { return relay{all} })
	return all
}

// known returns the broadcast state that a row sees in a task.
func (r *ruled) known(task int) string {
	r.t.Helper()
	r.tasks[task].send(0, operatortest.Of(1, "k", "all"))
	texts := r.tasks[task].texts(0)
	return texts[len(texts)-1]
}

func (r *ruled) order(scripts ...string) {
	r.t.Helper()
	var rows []operatortest.Row
	for _, s := range scripts {
		rows = append(rows, operatortest.Of(1, s))
	}
	r.keeper.send(0, rows...)
}

func showRules(rules map[int64]string) string {
	var all []string
	for _, key := range slices.Sorted(maps.Keys(rules)) {
		all = append(all, fmt.Sprint(key, "=", rules[key]))
	}
	return strings.Join(all, ",")
}

func TestBroadcastRulesMatchTheModelInEveryTaskAcrossRescaling(t *testing.T) {
	alive(t)
	seed := testseed.Next(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	rules, failed := map[int64]string{}, 0
	r := openRuled(t, 2, nil, false)
	var checkpoint []state.Entry
	for round := range 60 {
		var scripts []string
		for range 1 + rng.IntN(20) {
			next, ops, fails := maps.Clone(rules), []string{}, false
			for range 1 + rng.IntN(4) {
				key := rng.Int64N(30) - 5
				switch n := rng.IntN(20); {
				case n == 0:
					ops = append(ops, "clear")
					clear(next)
				case n == 1:
					ops, fails = append(ops, "no such thing"), true
				case n < 7:
					ops = append(ops, fmt.Sprint("delete ", key))
					delete(next, key)
				default:
					value := fmt.Sprint("v", rng.IntN(1000))
					ops = append(ops, fmt.Sprint("put ", key, " ", value))
					next[key] = value
				}
				if fails {
					break
				}
			}
			scripts = append(scripts, strings.Join(ops, "; "))
			if fails {
				failed++
			} else {
				rules = next
			}
		}
		r.order(scripts...)
		for task := range r.tasks {
			if got, want := r.known(task), showRules(rules); got != want {
				t.Fatalf("seed %d, round %d, task %d knows\n%s\nwant\n%s", seed, round, task, got, want)
			}
		}
		if rng.IntN(4) > 0 {
			continue
		}
		for _, task := range r.tasks {
			task.barrier()
		}
		checkpoint = append(checkpoint, r.keeper.barrier()...)
		if rng.IntN(2) == 0 {
			if got := len(r.keeper.letters()); got != failed {
				t.Fatalf("seed %d: %d dead letters for %d orders that failed", seed, got, failed)
			}
			failed = 0
			r = openRuled(t, 1+rng.IntN(4), checkpoint, true)
			for task := range r.tasks {
				if got, want := r.known(task), showRules(rules); got != want || r.tasks[task].Status().BlockedInputs > 0 {
					t.Fatalf("seed %d, round %d: task %d was restored with\n%s\nwant\n%s", seed, round, task, got, want)
				}
			}
		}
	}
}

func TestTheFirstRowsWaitForRulesUntilATimeout(t *testing.T) {
	alive(t)
	for name, opens := range map[string]func(*rig) error{
		"a checkpoint": func(k *rig) error { k.barrier(); return nil },
		"the end":      func(k *rig) error { return k.EndOfInput(0) },
		"the clock":    func(k *rig) error { return k.Timers(k.now + HeadStart.Microseconds()) },
	} {
		t.Run(name, func(t *testing.T) {
			r := openRuled(t, 1, nil, false)
			task := r.tasks[0]
			r.order("put 1 a")
			if err := r.keeper.Timers(r.keeper.now); err != nil {
				t.Fatal(err)
			}
			if task.Status().BlockedInputs != 1 {
				t.Error("rows do not wait, or the rules themselves do")
			}
			if err := opens(r.keeper); err != nil {
				t.Fatal(err)
			}
			if task.Status().BlockedInputs > 0 {
				t.Error("rows still wait")
			}
			r.order("put 2 b")
			if got := r.known(0); got != "1=a,2=b" || task.Status().BlockedInputs > 0 {
				t.Errorf("known are %s", got)
			}
		})
	}
}

// A change can arrive in several batches, and no row is processed between them.
func TestRowsDoNotSeePartialBroadcastChanges(t *testing.T) {
	alive(t)
	r := openRuled(t, 1, nil, true)
	changes := batch.NewBuilder(ChangeSchema)
	k := keeper{changes: changes}
	k.add(0, []byte{2, 0x80, 0, 0, 0, 0, 0, 0, 1}, []byte{0x0a, 1, 'a'})
	if err := r.tasks[0].Process(1, changes.Finish("", 0)); err != nil || r.tasks[0].Status().BlockedInputs == 0 {
		t.Errorf("%v, rows wait: %t", err, r.tasks[0].Status().BlockedInputs > 0)
	}
	k.add(holds, nil, nil)
	if err := r.tasks[0].Process(1, changes.Finish("", 0)); err != nil || r.tasks[0].Status().BlockedInputs > 0 {
		t.Errorf("%v, rows wait: %t", err, r.tasks[0].Status().BlockedInputs > 0)
	}
	if got := r.known(0); got != "1=a" {
		t.Errorf("known are %s", got)
	}
}

func TestBroadcastStateLimitIsReportedAndSpaceCanBeFreed(t *testing.T) {
	alive(t)
	r := openRuled(t, 1, nil, true)
	const most = MaxBroadcastBytes / (1 << 20)
	for i := range most + 3 {
		r.order(fmt.Sprint("long ", i, " 1048000"))
	}
	letters := r.keeper.letters()
	if len(letters) == 0 || len(letters) > 4 || !strings.Contains(letter(letters[0])["reason"].(string), "exceed the limit of 64 MiB") {
		t.Fatalf("%d dead letters: %.300v", len(letters), letters)
	}
	r.order("clear; put 1 a")
	if got := r.known(0); got != "1=a" || len(r.keeper.letters()) != len(letters) {
		t.Errorf("known are %.80s, %d dead letters", got, len(r.keeper.letters()))
	}
}

func TestGuestAccessToBroadcastStateIsRestricted(t *testing.T) {
	r := openRuled(t, 1, nil, true)
	task, keeper := &r.tasks[0].core().hosted, &r.keeper.core().hosted
	r.order("put 1 a")
	r.known(0)
	for want, err := range map[string]error{
		"only rows of broadcast inputs can modify it":  task.StatePut(wasmhost.Access{}, 0, abi.BroadcastSlot, []byte("k"), nil),
		"has no broadcast state 1":                     task.StateClear(wasmhost.Access{}, 1, abi.BroadcastSlot),
		"has no broadcast state 7":                     keeper.StateClear(wasmhost.Access{}, 7, abi.BroadcastSlot),
		"have no key, so keyed state is not available": keeper.StatePut(wasmhost.Access{}, 0, 0, []byte("k"), nil),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, have %v", want, err)
		}
	}
}

func TestTheFirstRowsWaitForTheBarrierThatFollowsTheBacklog(t *testing.T) {
	r := openRuled(t, 1, nil, false)
	k := r.keeper
	k.ctx.LoadsBroadcast, k.ctx.Checkpoints = true, ignoredRequests()
	if err := k.Timers(k.now + 100*HeadStart.Microseconds()); err != nil {
		t.Fatal(err)
	}
	if r.tasks[0].Status().BlockedInputs != 1 || len(k.ctx.Checkpoints.Requests()) != 1 {
		t.Error("expected waiting rows and a checkpoint request")
	}
	if k.barrier(); r.tasks[0].Status().BlockedInputs > 0 {
		t.Error("rows still wait")
	}
}
