package sqlfile

import (
	"cmp"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// The time zone, the runtime mode and strict mode apply to a whole pipeline.

const (
	zoneOption   = "table.local-time-zone"
	modeOption   = "execution.runtime-mode"
	ttlOption    = "table.exec.state.ttl"
	strictOption = pipelinespec.StrictOption
)

// checkScriptSettings rejects a script whose queries would require different values of these settings.
func (r *reader) checkScriptSettings(statements []syntax.Statement) {
	current, changes := r.options, map[string]*syntax.Set{}
	var first *options // at the first query
	ttlDiffers := false
	for _, s := range statements {
		if set, ok := s.(*syntax.Set); ok {
			if key := cmp.Or(renamedSettings[set.Option.Key], set.Option.Key); key == zoneOption || key == modeOption || key == ttlOption || key == strictOption {
				before := current
				settings[key](&current, set.Option.Value) // an invalid value is reported later
				if first != nil && changes[key] == nil && (before.timeZone() != current.timeZone() || before.once != current.once || before.ttl != current.ttl || before.strict != current.strict) {
					changes[key] = set
				}
			}
		} else if r.addsQuery(s) {
			first = cmp.Or(first, new(current))
			ttlDiffers = ttlDiffers || current.ttl != first.ttl
		}
	}
	r.batchScript = current.once && (first == nil || first.once)
	r.options.strict = current.strict // also for the computed columns of earlier tables
	r.ttlPerQuery = ttlDiffers
	for _, key := range []string{zoneOption, modeOption, strictOption} {
		if set := changes[key]; set != nil {
			r.problem(refuse(set, "set it once, before the first query, or use a separate pipeline", "%s cannot change after the first query, because it applies to the whole script", key))
		}
	}
}

// PipelineName returns the name that a script sets, without compiling the script.
func PipelineName(statements []syntax.Statement) string {
	return pipelineName(lastSetting(statements, "pipeline.name"))
}

// Settings returns a pipeline with the settings of a script, but without its queries. It ignores invalid statements.
func Settings(statements []syntax.Statement, defaults map[string]string) *pipelinespec.Pipeline {
	o := withDefaults(defaults, options{})
	for _, s := range statements {
		if set, ok := s.(*syntax.Set); ok {
			if apply := settings[cmp.Or(renamedSettings[set.Option.Key], set.Option.Key)]; apply != nil {
				apply(&o, set.Option.Value)
			}
		}
	}
	f := &pipelinespec.Pipeline{}
	o.apply(f)
	return f
}

// lastSetting returns the value of the last SET statement for an option, or an empty string.
func lastSetting(statements []syntax.Statement, key string) (value string) {
	for _, s := range statements {
		if set, ok := s.(*syntax.Set); ok && set.Option.Key == key {
			value = set.Option.Value
		}
	}
	return value
}

func (o *options) timeZone() string { return cmp.Or(o.zone, "UTC") }

// addsQuery is IsQuery, except that an ad hoc query treats a materialized view as an ordinary view.
func (r *reader) addsQuery(s syntax.Statement) bool {
	_, isView := s.(*syntax.CreateView)
	return IsQuery(s) && !(isView && r.options.asks)
}

// IsQuery reports whether a statement adds a query to the pipeline.
func IsQuery(s syntax.Statement) bool {
	switch s := s.(type) {
	case *syntax.Insert, *syntax.Show, *syntax.Mirror:
		return true
	case *syntax.CreateView:
		return s.Materialized
	case *syntax.CreateTable:
		return s.Query != nil
	}
	return false
}
