package sqlfile

import (
	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const viewTTLOption = "state.ttl"

// viewTTL returns the TTL in the WITH clause of a materialized view, in the form of a hint.
func (r *reader) viewTTL(s *syntax.CreateView) (ttl int64, _ *syntax.Error) {
	for _, o := range s.Options {
		d, valid := duration.ParseSQL(o.Value)
		switch {
		case o.Key == viewBackfillOption, o.Key == syntax.FreshnessOption:
		case o.Key != viewTTLOption && o.Key != ttlOption:
			return 0, refuse(o, "a materialized view accepts only '"+viewTTLOption+"', '"+syntax.FreshnessOption+"' and '"+viewBackfillOption+"'", "unknown option '%s'", o.Key)
		case ttl != 0:
			return 0, refuse(o, "remove the duplicate option", "the TTL of view %s is specified more than once", last(s.Name))
		case !valid:
			return 0, refuse(o, wrongSpan(valid), "invalid value '%s' for %s", o.Value, o.Key)
		case d == 0:
			ttl = query.NoTTL
		default:
			ttl = max(d.Milliseconds(), 1)
		}
	}
	return ttl, nil
}

// resolveTTLs gives each output the TTL that applies to its operators.
func (r *reader) resolveTTLs() {
	for i := range r.outputs {
		if o := &r.outputs[i]; o.viewTTL != 0 {
			o.ttl = max(o.viewTTL, 0)
		} else if !r.ttlPerQuery {
			o.ttl = r.options.ttl
		}
	}
}
