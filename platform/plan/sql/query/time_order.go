package query

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// OrderedByWatermark reports whether a window function can process rows in the order of a column as the watermark passes
// them. That excludes a time that an outer join can make NULL, because NULL sorts before rows that were already emitted.
func (r *Relation) OrderedByWatermark(id string) bool {
	return r.Find(id).Time && !r.Padded(id)
}

// arrivalOrder reports whether a sort order is the processing time at which the rows of tables are read.
func arrivalOrder(r *Relation, order []Sort) bool {
	return len(order) == 1 && !r.Changes && r.Find(order[0].Column).Now && streamedFromTables(r) != nil
}

// streamedFromTables returns all relations of a plan, or nil unless each of them forwards rows as they arrive and
// independently of the watermark.
func streamedFromTables(r *Relation) []*Relation {
	streams := false
	switch op := r.Op.(type) {
	case *Scan, *Calc, *Union, *Unnest, *Predict:
		streams = true
	case *Versions:
		streams = op.Asks
	case *Rank:
		streams = !r.Changes && len(op.Order) == 0 && op.Close == "" && !op.AtEnd
	}
	if !streams {
		return nil
	}
	all := []*Relation{r}
	for _, in := range r.Op.Inputs() {
		below := streamedFromTables(in)
		if below == nil {
			return nil
		}
		all = append(all, below...)
	}
	return all
}

// latestFirst reports whether the latest row comes first among rows that sort equally. That applies to a descending
// processing time, which all rows of a batch share, and to a descending event time that a temporal filter has read.
func (b *Binder) latestFirst(in *Relation, order []Sort) bool {
	if len(order) == 0 || !order[len(order)-1].Descending {
		return false
	}
	for r, c := range origins(in, order[len(order)-1].Column) {
		filter, ok := r.Op.(*TemporalFilter)
		if c.Now || ok && len(order) == 1 && c.Type.Kind.Instant() && filter.In.Find(c.ID).Time {
			return true
		}
	}
	return false
}

// rankByTime makes a streaming ROW_NUMBER over a time attribute append-only where Flink's is.
func (b *Binder) rankByTime(r *Relation, op *Rank) {
	if !r.Changes || op.In.Changes || len(op.Order) != 1 {
		return
	}
	switch by := op.Order[0]; {
	case arrivalOrder(op.In, op.Order): // without a sort order, rows of the same millisecond also keep their order
		op.Order, op.LastWins, r.Changes = nil, by.Descending, by.Descending
	case !by.Descending && op.In.OrderedByWatermark(by.Column) && !b.Options.Maintained:
		op.Final, r.Changes = true, false
	}
}

// inProcessingTime makes the processing time that orders an OVER window the time attribute of its input. The window then
// emits final rows and stores only its frame. The input loses any event-time attribute, so a result that can be updated
// keeps that attribute instead.
func (b *Binder) inProcessingTime(in *Relation, order []Sort) *Relation {
	if !arrivalOrder(in, order) || order[0].Descending || in.Find(order[0].Column).Time {
		return in
	}
	if b.Options.Maintained && slices.ContainsFunc(in.Columns, func(c Column) bool { return c.Time }) {
		return in
	}
	b.byClock(syntax.Span{}, in)
	for _, r := range streamedFromTables(in) {
		for i := range r.Columns {
			r.Columns[i].Time = r.Columns[i].Now
		}
	}
	return in
}
