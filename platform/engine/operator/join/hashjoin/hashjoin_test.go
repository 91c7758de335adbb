package hashjoin

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/memory"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/operatortest"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/store/state"
)

var joins = []string{equijoin.Inner, equijoin.Left, equijoin.Right, equijoin.Full, equijoin.Semi, equijoin.Anti}

// scenario is a join of rows (key, second key, value, padding). The keys of the two sides differ in width and scale.
type scenario struct {
	join       string
	keys       int
	nullsMatch bool // in the first key column
	condition  bool // left value < right value
	rows       [sides][]operatortest.Row
}

func randomScenario(r *rand.Rand, join string, maxRows, distinctKeys int) *scenario {
	s := &scenario{join: join, keys: 1 + r.IntN(2), nullsMatch: r.IntN(3) == 0, condition: r.IntN(2) == 0}
	withNulls := r.IntN(2) == 0
	for side := range sides {
		for range r.IntN(maxRows) {
			second := r.Int64N(3) * [sides]int64{10, 1000}[side]
			values := []any{r.Int64N(int64(distinctKeys)) - 2, operatortest.DecimalOf(second), r.Int64N(50), strings.Repeat("x", r.IntN(40))}
			if withNulls && r.IntN(8) == 0 {
				values[r.IntN(len(values))] = nil
			}
			s.rows[side] = append(s.rows[side], operatortest.Of(batch.NoTime, values...))
		}
	}
	return s
}

func (s *scenario) spec(t *testing.T) operatortest.Spec {
	t.Helper()
	c := Config{Join: s.join, RightKey: []string{"k2", "d2"}[:s.keys]}
	if s.nullsMatch {
		c.NullsMatch = []int{0}
	}
	if s.condition {
		number := sqltype.Of(sqltype.BigInt).Or(true)
		var err error
		if c.Condition, err = expr.Call("<", "", expr.Column("v", number), expr.Column("v2", number)); err != nil {
			t.Fatal(err)
		}
	}
	config, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	return operatortest.Spec{
		Plan: Plan, New: func() operator.Operator { return New() }, Config: string(config), Key: []string{"k", "d"}[:s.keys],
		Inputs: []native.Input{
			{Schema: schema.MustParse("k:int32?,d:decimal(9,1)?,v:int64?,p:utf8?")},
			{Schema: schema.MustParse("k2:int64?,d2:decimal(20,3)?,v2:int64?,p2:utf8?")},
		},
	}
}

func (s *scenario) matches(l, r []any) bool {
	if l[0] != r[0] || l[0] == nil && !s.nullsMatch {
		return false
	}
	if s.keys == 2 && (l[1] == nil || r[1] == nil || l[1].(operatortest.Decimal).Lo*100 != r[1].(operatortest.Decimal).Lo) {
		return false
	}
	return !s.condition || l[2] != nil && r[2] != nil && l[2].(int64) < r[2].(int64)
}

// model joins with nested loops.
func (s *scenario) model() (out []operatortest.Row) {
	emit := func(l, r []any) { out = append(out, operatortest.Of(batch.NoTime, slices.Concat(l, r)...)) }
	nulls, rightMatched := make([]any, 4), make([]bool, len(s.rows[right]))
	for _, l := range s.rows[left] {
		matched := false
		for i, r := range s.rows[right] {
			if s.matches(l.Values, r.Values) {
				matched, rightMatched[i] = true, true
				if s.join != equijoin.Semi && s.join != equijoin.Anti {
					emit(l.Values, r.Values)
				}
			}
		}
		switch {
		case s.join == equijoin.Semi && matched, s.join == equijoin.Anti && !matched:
			emit(l.Values, nil)
		case !matched && (s.join == equijoin.Left || s.join == equijoin.Full):
			emit(l.Values, nulls)
		}
	}
	for i, r := range s.rows[right] {
		if !rightMatched[i] && (s.join == equijoin.Right || s.join == equijoin.Full) {
			emit(nulls, r.Values)
		}
	}
	return out
}

// progress is how far the inputs have been delivered.
type progress struct {
	next  [sides]int
	ended [sides]bool
}

// step delivers a batch or the end of one input, and reports whether any input remains.
func (s *scenario) step(t *testing.T, r *rand.Rand, run *operatortest.Run, spec *operatortest.Spec, p *progress, maxBatch int) bool {
	t.Helper()
	side := r.IntN(sides)
	if p.ended[side] {
		side = 1 - side
	}
	var err error
	if rest := s.rows[side][p.next[side]:]; len(rest) == 0 {
		p.ended[side] = true
		err = run.Operator.EndOfInput(side)
	} else {
		n := min(1+r.IntN(maxBatch), len(rest))
		p.next[side] += n
		err = run.Operator.Process(side, operatortest.Batch(r, spec.Inputs[side].Schema, rest[:n]))
	}
	if err != nil {
		t.Fatal(err)
	}
	return p.ended != [sides]bool{true, true}
}

func (s *scenario) run(t *testing.T, r *rand.Rand, spec operatortest.Spec, maxBatch int) *operatortest.Run {
	t.Helper()
	run := operatortest.Open(t, spec, operatortest.KeepRows)
	defer run.Close()
	for p := (progress{}); s.step(t, r, run, &spec, &p, maxBatch); {
	}
	return run
}

func (s *scenario) check(t *testing.T, name string, got []operatortest.Row) {
	t.Helper()
	operatortest.SameTexts(t, name, operatortest.Materialise(t, got), operatortest.Materialise(t, s.model()))
}

func eachSeed(t *testing.T, seeds int, test func(t *testing.T, r *rand.Rand, join, name string)) {
	t.Helper()
	live := batch.Live()
	for i, join := range joins {
		for seed := range uint64(seeds) {
			test(t, rand.New(rand.NewPCG(seed, uint64(i))), join, fmt.Sprintf("%s join, seed %d", join, seed))
		}
	}
	if n := batch.Live() - live; n != 0 {
		t.Errorf("%d batches or buffers were not released", n)
	}
}

func TestJoinMatchesModelAndStreamingJoin(t *testing.T) {
	eachSeed(t, testseed.Size(15, 40), func(t *testing.T, r *rand.Rand, join, name string) {
		s := randomScenario(r, join, 60, 8)
		spec := s.spec(t)
		spec.Ephemeral = true
		s.check(t, name, s.run(t, r, spec, 10).Rows)
		spec.Plan, spec.New = equijoin.Plan, func() operator.Operator { return equijoin.New() }
		s.check(t, name+", streaming", s.run(t, r, spec, 10).Rows)
	})
}

func TestLargerInputIsStreamed(t *testing.T) {
	eachSeed(t, testseed.Size(2, 6), func(t *testing.T, r *rand.Rand, join, name string) {
		s, small := randomScenario(r, join, 5000, 60), r.IntN(sides)
		s.rows[small] = s.rows[small][:min(len(s.rows[small]), 100)]
		spec := s.spec(t)
		spec.Ephemeral = r.IntN(2) == 0
		s.check(t, name, s.run(t, r, spec, 1500).Rows)
	})
}

func TestJoinSpills(t *testing.T) {
	eachSeed(t, testseed.Size(2, 4), func(t *testing.T, r *rand.Rand, join, name string) {
		s := randomScenario(r, join, 5000, 3000)
		if r.IntN(2) == 0 { // one hot key, which partitioning cannot split, with few matches
			s.condition = true
			for side, rows := range s.rows {
				for _, row := range rows {
					row.Values[0], row.Values[1] = int64(1), operatortest.DecimalOf(0)
					row.Values[2] = r.Int64N(1000) + [sides]int64{980, 0}[side]
				}
			}
		}
		root := memory.NewRoot(200 << 10)
		spec := s.spec(t)
		spec.Ephemeral, spec.Memory = true, root.Child(memory.Operator, "join", 0)
		s.check(t, name, s.run(t, r, spec, 300).Rows)
		if usage := root.Usage(); usage.Used != 0 || usage.Peak > 350<<10 {
			t.Errorf("%s: %d bytes remain reserved, and the peak was %d", name, usage.Used, usage.Peak)
		}
	})
}

// The operator is killed at random points, including after one or both inputs have ended.
func TestJoinIsExactlyOnceAfterRestores(t *testing.T) {
	eachSeed(t, testseed.Size(4, 15), func(t *testing.T, r *rand.Rand, join, name string) {
		s, small := randomScenario(r, join, 2500, 60), r.IntN(sides)
		s.rows[small] = s.rows[small][:min(len(s.rows[small]), 40)]
		spec := s.spec(t)
		var segments [][]state.Entry
		var committed []operatortest.Row
		var checkpoint progress
		for checkpoint.ended != [sides]bool{true, true} || r.IntN(2) == 0 {
			run, p := operatortest.Open(t, spec, operatortest.KeepRows, segments...), progress{next: checkpoint.next}
			for more := true; more && r.IntN(8) > 0; {
				if more = s.step(t, r, run, &spec, &p, 400); r.IntN(2) == 0 {
					segments, checkpoint = append(segments, run.Barrier()), p
					committed, run.Rows, spec.Restored = append(committed, run.Rows...), nil, run.Items
				}
			}
			run.Close()
		}
		s.check(t, name, committed)
	})
}

func TestRowsLargerThanStateValuesAreRestored(t *testing.T) {
	row := operatortest.Of(batch.NoTime, int64(1), nil, int64(1), strings.Repeat("x", 2*state.MaxValueBytes))
	s := &scenario{join: equijoin.Left, keys: 1, rows: [sides][]operatortest.Row{{row}, nil}}
	first := operatortest.Open(t, s.spec(t), operatortest.KeepRows)
	defer first.Close()
	first.Process(left, row)
	second := operatortest.Open(t, s.spec(t), operatortest.KeepRows, first.Barrier())
	defer second.Close()
	for side := range sides {
		if err := second.Operator.EndOfInput(side); err != nil {
			t.Fatal(err)
		}
	}
	s.check(t, "restored", second.Rows)
}

func TestRowsAfterRestoredEndOfInputFailTheJob(t *testing.T) {
	spec := (&scenario{join: equijoin.Inner, keys: 1}).spec(t)
	first := operatortest.Open(t, spec, operatortest.KeepRows)
	defer first.Close()
	if err := first.Operator.EndOfInput(right); err != nil {
		t.Fatal(err)
	}
	segment := first.Barrier()
	spec.Restored = first.Items
	second := operatortest.Open(t, spec, operatortest.KeepRows, segment)
	defer second.Close()
	if err := second.Try(right, operatortest.Of(batch.NoTime, int64(1), nil, nil, nil)); err == nil || !strings.Contains(err.Error(), "after it had ended") {
		t.Errorf("got %v, want an error about rows after the end", err)
	}
}

func TestSemiJoinOfHotKeyIsLinear(t *testing.T) {
	for _, sizes := range [][sides]int{{3000, 6000}, {6000, 3000}} {
		s := &scenario{join: equijoin.Semi, keys: 1}
		for side, n := range sizes {
			s.rows[side] = slices.Repeat([]operatortest.Row{operatortest.Of(batch.NoTime, int64(1), nil, nil, nil)}, n)
		}
		spec := s.spec(t)
		spec.Ephemeral = true
		run := s.run(t, rand.New(rand.NewPCG(1, 1)), spec, 2000)
		if n := run.Operator.(*Operator).joiner.candidates; len(run.Rows) != sizes[left] || n > 20_000 {
			t.Errorf("sizes %v: %d rows after %d candidate pairs", sizes, len(run.Rows), n)
		}
	}
}
