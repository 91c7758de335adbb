package equijoin

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// pairing builds pairs of rows and evaluates the join condition on them.
type pairing struct {
	sides     [sides]*side
	condition *expr.Program // nil if there is none
	holds     int
	clock     func() int64
	ending    <-chan struct{}
	refuse    func(reason string, b *batch.Batch, row int) error
	tried     *batch.Builder
	sel       []int32

	// weight, if set, returns how many pairs the current change inserts or retracts with a partner.
	weight func(partner *stored) int64
}

func newPairing(ctx *operator.Context, pair *schema.Schema, condition *expr.Node, nullsMatch []int) (pairing, error) {
	p := pairing{clock: ctx.Clock, ending: ctx.Ending(), refuse: ctx.Refuse, tried: batch.NewBuilder(pair)}
	var err error
	for i := range sides {
		if p.sides[i], err = newSide(i, ctx.Inputs[i], ctx.Key[i], nullsMatch); err != nil {
			return p, err
		}
	}
	if condition != nil {
		p.condition = expr.NewProgram(pair)
		p.holds, err = p.condition.Add(condition)
	}
	return p, err
}

// eachMatch visits the rows of a pager that satisfy the condition together with a row of the given input.
func (p *pairing) eachMatch(partners *pager, input int, row []byte, visit func(*stored) error) error {
	for page := partners.next(); len(page) > 0; page = partners.next() {
		found, err := p.holding(input, row, page)
		if err != nil {
			return err
		}
		for i := range found {
			if err := visit(&found[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// anyMatch reports whether a row of a pager satisfies the condition together with a left row. Its pages start small, so
// that it reads at most twice as many rows as it must.
func (p *pairing) anyMatch(partners *pager, row []byte) (bool, error) {
	partners.size = 1
	for page := partners.next(); len(page) > 0; page = partners.next() {
		if found, err := p.holding(0, row, page); err != nil || len(found) > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// holding returns the partners of a row that satisfy the condition.
func (p *pairing) holding(input int, row []byte, found []stored) ([]stored, error) {
	if p.condition == nil || len(found) == 0 {
		return found, nil
	}
	kept := make([]stored, 0, len(found))
	for rest := found; len(rest) > 0; {
		for i, e := range rest {
			l, r := row, e.row
			if input == 1 {
				l, r = r, l
			}
			if err := p.pair(p.tried, l, r); err != nil {
				return nil, err
			}
			kind := batch.Insert
			if p.weightOf(&rest[i]) < 0 {
				kind = batch.Delete
			}
			if p.tried.EndChange(batch.NoTime, kind); p.tried.Full() {
				break
			}
		}
		b := p.tried.Finish("", 0)
		var err error
		p.sel, err = p.chosen(b, p.sel[:0], func(reason string, b *batch.Batch, pair int) (err error) {
			weight := p.weightOf(&rest[pair])
			for n := max(weight, -weight); n > 0 && err == nil; n-- {
				err = p.refuse(reason, b, pair)
			}
			return err
		})
		tried := b.Len()
		if b.Release(); err != nil {
			return nil, err
		}
		for _, i := range p.sel {
			kept = append(kept, rest[i])
		}
		rest = rest[tried:]
	}
	return kept, nil
}

func (p *pairing) weightOf(partner *stored) int64 {
	if p.weight == nil {
		return 1
	}
	return p.weight(partner)
}

// chosen selects the pairs of a batch that satisfy the condition. A pair for which the condition fails to evaluate
// becomes a dead letter.
func (p *pairing) chosen(b *batch.Batch, sel []int32, refuse func(reason string, b *batch.Batch, row int) error) ([]int32, error) {
	select {
	case <-p.ending: // a join that matches nothing does not emit, so it would not notice otherwise
		return nil, context.Canceled
	default:
	}
	p.condition.Load(b, p.clock())
	return p.condition.JoinFilter(p.holds, sel, refuse)
}

// appendResult appends the columns of a result: the left row for a semi or anti join, otherwise the pair.
func (p *pairing) appendResult(out *batch.Builder, l, r []byte, leftOnly bool) error {
	if leftOnly {
		return p.sides[0].format.Read(l, out.Rows, 0)
	}
	return p.pair(out, l, r)
}

// pair appends the rows of both sides. A nil row is padded with NULL.
func (p *pairing) pair(out *batch.Builder, l, r []byte) error {
	first := 0
	for i, row := range [sides][]byte{l, r} {
		n := p.sides[i].format.Len()
		if row == nil {
			for c := range n {
				out.Column(first + c).AppendNull()
			}
		} else if err := p.sides[i].format.Read(row, out.Rows, first); err != nil {
			return fmt.Errorf("cannot read a join row: %w", err)
		}
		first += n
	}
	return nil
}
