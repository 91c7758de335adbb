package source

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// give emits rows. A traced record is emitted in its own batch, between the rows before and after it, so that it can be
// followed from one operator to the next without tracking the other rows. It takes ownership of b.
func (o *Operator) give(b *batch.Batch) error {
	b, err := o.withoutStalePlaceholders(b)
	if err != nil {
		return err
	}
	if len(o.restricted) > 0 {
		return o.emitRestricted(b)
	}
	if o.picker == nil {
		return o.ctx.Output.Emit(Rows, b)
	}
	picked := o.picker.Pick(b.Len())
	if len(picked)+len(o.traced) == 0 {
		return o.ctx.Output.Emit(Rows, b)
	}
	defer b.Release()
	from := 0
	for _, f := range o.followed(b, picked) {
		span := o.picker.Begin(f.Context, o.ctx.Operator)
		if span == nil {
			break // the limit per second is reached
		}
		if err := o.part(b, from, int(f.Row), trace.Context{}); err != nil {
			return err
		}
		o.describe(span, b, b.Row(int(f.Row)))
		err := o.part(b, int(f.Row), int(f.Row)+1, span.Of())
		span.End(err)
		if err != nil {
			return err
		}
		from = int(f.Row) + 1
	}
	return o.part(b, from, b.Len(), trace.Context{})
}

// followed returns the rows of a batch to trace, by index: those that arrived with a trace, and those that were sampled.
func (o *Operator) followed(b *batch.Batch, picked []int) []connector.Traced {
	var out []connector.Traced
	for _, t := range o.traced {
		at, there := int(t.Row), true
		if b.Sel != nil {
			at, there = slices.BinarySearch(b.Sel, t.Row)
		}
		if there {
			out = append(out, connector.Traced{Row: int32(at), Context: t.Context})
		}
	}
	for _, at := range picked {
		out = append(out, connector.Traced{Row: int32(at)})
	}
	slices.SortStableFunc(out, func(a, b connector.Traced) int { return cmp.Compare(a.Row, b.Row) })
	return slices.CompactFunc(out, func(a, b connector.Traced) bool { return a.Row == b.Row })
}

// part emits some rows of a batch, which the caller keeps.
func (o *Operator) part(b *batch.Batch, from, to int, t trace.Context) error {
	if from == to {
		return nil
	}
	v := rowRange(b, from, to)
	v.Trace = t
	return o.ctx.Output.Emit(Rows, v)
}

// describe records where a record was read, using OpenTelemetry's attribute names.
func (o *Operator) describe(s *trace.Span, b *batch.Batch, row int) {
	s.Say("weir.pipeline", o.ctx.Pipeline)
	if at := b.Origin; at != nil {
		s.Say("messaging.destination.name", at.Topic).Say("messaging.destination.partition.id", strconv.Itoa(int(at.Partition)))
		s.Say("messaging.message.id", strconv.FormatUint(at.Sequences[row], 10))
	}
}
