package match

import (
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
)

// bindMeasures binds the references of the measures, and adds the references that AFTER MATCH SKIP requires.
func (o *Operator) bindMeasures(in *schema.Schema) error {
	var values []*expr.Node
	for _, m := range o.config.Measures {
		values = append(values, m.Value)
	}
	o.measureSources = slices.Repeat([]int{unused}, len(o.config.References))
	for _, index := range o.config.readBy(values...) {
		r, err := o.config.bind(index, in, false)
		if err != nil {
			return err
		}
		o.measureSources[index], o.measured = len(o.measured), append(o.measured, r)
	}
	o.lastRow, o.skipTarget = len(o.measured), len(o.measured)+1
	o.measured = append(o.measured, &reference{Reference: Reference{Variable: -1}, method: byLast})
	if method, ok := map[string]method{ToFirst: byFirst, ToLast: byLast}[o.config.Skip]; ok {
		o.measured = append(o.measured, &reference{Reference: Reference{Variable: o.config.SkipTo}, method: method})
	}
	return nil
}

// measure returns the digests of a span for the measured references.
func (o *Operator) measure(s *span) []*digest {
	return o.digestsOf(s, o.measured, func(s *span) *[]*digest { return &s.digests })
}

// digestsOf returns the digests of a span for some references. cache selects the field that stores them.
func (o *Operator) digestsOf(s *span, references []*reference, cache func(*span) *[]*digest) []*digest {
	if known := *cache(s); known != nil {
		return known
	}
	digests := make([]*digest, len(references))
	for at, r := range references {
		if s.left != nil {
			digests[at] = o.concat(r, o.digestsOf(s.left, references, cache)[at], o.digestsOf(s.right, references, cache)[at])
		} else if r.includes(s.variable) {
			digests[at] = o.digestOf(r, s.first, s.count)
		}
	}
	*cache(s) = digests
	o.steps++
	return digests
}

// rowOf returns the row that a measured reference selects in a span.
func (o *Operator) rowOf(s *span, at int) (row int, found bool) {
	if v := o.measured[at].selected(o.measure(s)[at]); v != nil {
		return v.row, true
	}
	return 0, false
}

// emit emits the measures of a match.
func (o *Operator) emit(m result) error {
	digests := o.measure(m.rows)
	for index, source := range o.measureSources {
		switch {
		case source == unused:
			o.refs.Column(index + 1).AppendNull()
		case m.expired && o.measured[source].Kind == RowTime:
			o.refs.Column(index + 1).AppendInt64(o.deadline(m.start) + 1 - trigger.Millisecond)
		default:
			o.write(o.measured[source], digests[source])
		}
	}
	one := o.finishReferences()
	defer one.Release()
	o.program.Load(one, o.ctx.Clock())
	for i, c := range o.keys {
		b, at := o.rows.get(m.start.row)
		o.out.Column(i).AppendFrom(&b.Columns[c], at)
	}
	for i, at := range o.measures {
		v, keep := o.program.Value(at), batch.New(one.Schema)
		out := o.out.Column(len(o.keys) + i)
		column := v.Column(out.Type(), 1, nil, keep)
		out.AppendFrom(&column, 0)
		keep.Release()
	}
	if failed := o.program.Failed(); len(failed) > 0 {
		o.out.Cancel()
		last, _ := o.rowOf(m.rows, o.lastRow)
		return o.refuse(last, failed[0].Text)
	}
	if o.out.EndRow(batch.NoTime); o.out.Full() {
		return o.flush()
	}
	return nil
}

func (o *Operator) refuse(row int, reason string) error {
	b, at := o.rows.get(row)
	return o.ctx.Refuse(reason, b, at)
}
