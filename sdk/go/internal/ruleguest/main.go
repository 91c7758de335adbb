// Command ruleguest is the module for crash tests of broadcast inputs. Each output row reports which rules were known
// when its input was processed.
package main

import (
	"errors"

	weir "github.com/weirstream/weir/sdk/go"
)

// Step is an input row. Its seq increases by one per key.
type Step struct {
	Key   string
	Seq   int64
	Value int64
}

// Rule is the n-th rule of one publisher.
type Rule struct {
	Maker int64
	N     int64
}

// Makers is the number of rule publishers.
const Makers = 3

// Known describes the rules that a row saw.
type Known struct {
	Key      string
	Seq      int64
	A, B, C  int64 // the number of rules from each maker
	All      int64 // the total number of rules
	Sequence int64 // identifies the order in which they arrived
	Gap      bool  // the key's rows are not consecutive
}

// Order is stored next to the rules by the handler that counts them.
type Order struct {
	All      int64
	Sequence int64
}

var (
	judge = weir.Keyed("judge", "key")
	steps = weir.In[Step](judge, "steps")
	rules = weir.Broadcast[Rule](judge, "rules")
	known = weir.Out[Known](judge)
	last  = weir.ValueOf[int64](judge, "last")
	made  = weir.BroadcastOf[int64, int64](judge, "made")
	order = weir.BroadcastOf[string, Order](judge, "order")
)

func init() {
	rules.On(func(ctx *weir.Context, r *Rule) error {
		n, _ := made.Get(ctx, r.Maker)
		made.Put(ctx, r.Maker, r.N)
		o, _ := order.Get(ctx, "")
		order.Put(ctx, "", Order{o.All + 1, o.Sequence*31 + r.Maker + 1})
		if r.N != n+1 {
			return errors.New("a rule out of its turn") // this also discards the handler's writes
		}
		return nil
	})
	steps.On(func(ctx *weir.Context, s *Step) error {
		at := last.Edit(ctx)
		gap := s.Seq != *at+1
		*at = s.Seq
		var n [Makers]int64
		for maker, made := range made.All(ctx) {
			n[maker] = made
		}
		o, _ := order.Get(ctx, "")
		known.Emit(ctx, Known{s.Key, s.Seq, n[0], n[1], n[2], o.All, o.Sequence, gap})
		return nil
	})
}

func main() {}
