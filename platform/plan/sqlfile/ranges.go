package sqlfile

import (
	"slices"

	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/record/valuerange"
)

// restrictSources gives each source the ranges that cover all scans of its table. It applies only to queries that are
// not stored, because a pipeline's offsets must remain valid when its filters change.
func (r *reader) restrictSources() {
	if !r.options.asks {
		return
	}
	ranges := map[string][]valuerange.Range{}
	visit := func(plan *query.Relation) {
		if scan, ok := plan.Op.(*query.Scan); ok {
			t, _ := scan.Table.Source.(*table)
			own := slices.DeleteFunc(slices.Clone(scan.Ranges), func(v valuerange.Range) bool { return t == nil || t.metadata[v.Column].of != "" })
			if others, shared := ranges[sourceName(scan.Table.Name)]; shared {
				own = coveringRanges(own, others)
			}
			ranges[sourceName(scan.Table.Name)] = own
		}
	}
	for _, plan := range r.script.Plans {
		plan.Walk(visit)
	}
	for i := range r.script.File.Sources {
		source := &r.script.File.Sources[i]
		source.Ranges = beforeTruncation(ranges[source.Name.Value], source.Precisions)
	}
}

func coveringRanges(a, b []valuerange.Range) (out []valuerange.Range) {
	for _, x := range a {
		if at := slices.IndexFunc(b, func(y valuerange.Range) bool { return y.Column == x.Column }); at >= 0 {
			out = append(out, x.Union(b[at]))
		}
	}
	return out
}
