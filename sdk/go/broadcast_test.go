package weir_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	weir "github.com/weirstream/weir/sdk/go"
	"github.com/weirstream/weir/sdk/go/weirtest"
)

type (
	rule struct {
		Kind string
		Most weir.Null[int64] // null deletes the rule
	}
	sale struct {
		Shop   string
		Kind   string
		Amount int64
	}
	excess struct {
		Shop  string
		Kind  string
		Above int64
		Nth   int64
		Rules int32
	}
)

var (
	watch = weir.Keyed("watch", "shop").With(weir.Doc("what is above the rule of its kind"))
	// The rules are declared first, but the function's regular inputs still precede them.
	ruled    = weir.Broadcast[rule](watch, "rules")
	sold     = weir.In[sale](watch, "sales")
	excesses = weir.Out[excess](watch)
	most     = weir.BroadcastOf[string, int64](watch, "most")
	breaches = weir.ValueOf[int64](watch, "count")
)

func init() {
	ruled.On(func(ctx *weir.Context, r *rule) error {
		switch {
		case r.Kind == "emit":
			excesses.Emit(ctx, excess{})
		case r.Kind == "count":
			breaches.Set(ctx, 1)
		case r.Kind == "all":
			most.Clear(ctx)
		case r.Most.Valid:
			most.Put(ctx, r.Kind, r.Most.V)
			if now, ok := most.Get(ctx, r.Kind); !ok || now != r.Most.V {
				panic("a rule that was written is not there")
			}
		default:
			most.Delete(ctx, r.Kind)
		}
		return nil
	})
	sold.On(func(ctx *weir.Context, s *sale) error {
		if s.Kind == "write" {
			most.Put(ctx, "x", 1)
		}
		limit, ok := most.Get(ctx, s.Kind)
		if !ok || s.Amount <= limit {
			return nil
		}
		n := breaches.Edit(ctx)
		*n++
		rules := int32(0)
		for range most.All(ctx) {
			rules++
		}
		excesses.Emit(ctx, excess{s.Shop, s.Kind, s.Amount - limit, *n, rules})
		return nil
	})
}

func TestRowsSeeEarlierBroadcastWrites(t *testing.T) {
	h := weirtest.New(t, "watch")
	rng := rand.New(rand.NewPCG(5, 7))
	kinds := []string{"ale", "bun", "cod", "dip", "egg"}
	rules, counts := map[string]int64{}, map[string]int64{}
	var want []excess
	for range 2000 {
		kind, amount := kinds[rng.IntN(len(kinds))], rng.Int64N(100)
		switch rng.IntN(12) {
		case 0:
			h.Send("rules", rule{kind, weir.Some(amount)})
			rules[kind] = amount
		case 1:
			h.Send("rules", rule{kind, weir.None[int64]()})
			delete(rules, kind)
		case 2:
			if amount < 10 {
				h.Send("rules", rule{Kind: "all"})
				clear(rules)
			}
		default:
			shop := string('a' + rune(rng.IntN(3)))
			h.Send("sales", sale{shop, kind, amount})
			if limit, ok := rules[kind]; ok && amount > limit {
				counts[shop]++
				want = append(want, excess{shop, kind, amount - limit, counts[shop], int32(len(rules))})
			}
		}
	}
	if got := weirtest.Rows[excess](h, "out"); !slices.Equal(got, want) || len(want) < 100 {
		t.Errorf("%d rows, want %d", len(got), len(want))
	}
	if got := weirtest.Entries[int64](h, "most"); len(got) != len(rules) {
		t.Errorf("%d rules are left, want %d", len(got), len(rules))
	}
}

func TestKeyedAndBroadcastHandlersCannotUseEachOthersOperations(t *testing.T) {
	h := weirtest.New(t, "watch")
	h.Send("rules", rule{Kind: "emit"}, rule{"ale", weir.Some(int64(3))}, rule{Kind: "count"})
	h.Send("sales", sale{"a", "write", 1}, sale{"a", "ale", 5})
	failures := h.Failures()
	if len(failures) != 3 {
		t.Fatalf("failures: %v", failures)
	}
	for i, want := range []string{"has no key", "has no key", "written only by handlers of broadcast inputs"} {
		if !strings.Contains(failures[i].Text, want) {
			t.Errorf("%d: %.200s", i, failures[i].Text)
		}
	}
	if got := weirtest.Rows[excess](h, "out"); !slices.Equal(got, []excess{{"a", "ale", 2, 1, 1}}) {
		t.Errorf("put out: %v", got)
	}
}
