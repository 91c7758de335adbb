package sqlfile

import (
	"time"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// freshnessOf returns the freshness of a materialized table, or 0 for a view that is always kept current.
func freshnessOf(s *syntax.CreateView) (freshness time.Duration, _ *syntax.Error) {
	for _, o := range s.Options {
		switch d, valid := duration.ParseSQL(o.Value); {
		case o.Key != syntax.FreshnessOption:
		case freshness != 0:
			return 0, refuse(o, "remove the duplicate option", "the freshness of %s is specified more than once", last(s.Name))
		case !valid || d < time.Second:
			return 0, refuse(o, "use a duration of at least one second", "invalid freshness '%s'", o.Value)
		default:
			freshness = d
		}
	}
	return freshness, nil
}

// freshness returns the shortest freshness of the script's outputs, which is 0 unless all of them are materialized tables.
func (r *reader) freshness() (shortest time.Duration) {
	for i := range r.outputs {
		if f := r.outputs[i].freshness; i == 0 || f < shortest {
			shortest = f
		}
	}
	return shortest
}
