package sqlfile

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/sqltype/timezone"
)

// options contains the values of SET statements.
type options struct {
	observer Observer
	defaults map[string]string // see Request.Defaults; without the settings that the script sets

	zone              string
	once              bool
	asks              bool  // an ad hoc query, which stores nothing
	ttl               int64 // milliseconds
	dropsNull         bool  // rows with NULL in a NOT NULL column are dropped
	strict            bool  // overflows and invalid dates are row errors
	inexact           bool  // see rejectInexact
	trustsRetractions bool  // see pipelinespec.CheckRetractionsOption
	name              string
	parallelism       pipelinespec.Range
	checkpoint        pipelinespec.Checkpoint
	backend           string
	errors            pipelinespec.Policy
	allChanges        bool
	noBackfill        bool
	sleep             time.Duration // as in pipelinespec.Pipeline
	lateness          time.Duration // the allowed lateness of windows
	lateFire          *bool         // if nil, setting lateness enables late results
	earlyFire         bool
	idle              time.Duration // the idle timeout of tables that do not set their own

}

// withDefaults returns the options at the start of a script.
func withDefaults(defaults map[string]string, o options) options {
	o.defaults, o.strict = maps.Clone(defaults), defaults[strictOption] != "false"
	o.inexact = defaults[pipelinespec.InexactOption] == "true"
	return o
}

// apply copies the options that a pipeline has fields for.
func (o *options) apply(f *pipelinespec.Pipeline) {
	if o.name != "" {
		f.Name = text(o.name)
	}
	f.SQL, f.Defaults, f.Inexact = true, o.defaults, o.inexact
	f.Follow(o.parallelism)
	f.Checkpoint = o.checkpoint
	f.State.Backend = text(o.backend)
	f.SleepAfter, f.NoBackfill = o.sleep, o.noBackfill
	f.Errors, f.AllChanges = cmp.Or(o.errors, f.Errors), o.allChanges
}

// settings are the options of SET, with Flink's names where those exist.
var settings = map[string]func(o *options, value string) (hint string){
	zoneOption: func(o *options, v string) string {
		v = zoneName(v)
		if _, err := timezone.Load(v); err != nil || v == "" {
			return "use a time zone such as Europe/Oslo or UTC, or an offset such as GMT+08:00"
		}
		o.zone = v
		return ""
	},
	modeOption: func(o *options, v string) string {
		o.once = strings.EqualFold(v, "batch")
		if !o.once && !strings.EqualFold(v, "streaming") {
			return "use batch or streaming"
		}
		return ""
	},
	"pipeline.name": func(o *options, v string) string {
		if o.name = pipelineName(v); !pipelinespec.ValidName(o.name) {
			return "use letters, digits, _ and -, starting with a letter"
		}
		return ""
	},
	"parallelism.default": func(o *options, v string) string {
		r, ok := pipelinespec.ParseRange(v)
		if !ok {
			return "use a number from 1 to 256, or a range for autoscaling, such as 1..32"
		}
		o.parallelism = r
		return ""
	},
	ttlOption: func(o *options, v string) string {
		d, ok := duration.ParseSQL(v)
		o.ttl = d.Milliseconds()
		return wrongSpan(ok)
	},
	strictOption: func(o *options, v string) string { // Weir's own
		delete(o.defaults, strictOption)
		return setFlag(&o.strict, v)
	},
	pipelinespec.InexactOption: func(o *options, v string) string { // Weir's own
		delete(o.defaults, pipelinespec.InexactOption)
		return setFlag(&o.inexact, v)
	},
	pipelinespec.CheckRetractionsOption: func(o *options, v string) string { // Weir's own
		delete(o.defaults, pipelinespec.CheckRetractionsOption)
		checks := true
		hint := setFlag(&checks, v)
		o.trustsRetractions = !checks
		return hint
	},
	"table.exec.emit.allow-lateness": func(o *options, v string) string {
		d, ok := duration.ParseSQL(v)
		o.lateness = d
		return wrongSpan(ok)
	},
	"table.exec.emit.late-fire.enabled": func(o *options, v string) string {
		o.lateFire = new(bool)
		return setFlag(o.lateFire, v)
	},
	"table.exec.emit.early-fire.enabled": func(o *options, v string) string { return setFlag(&o.earlyFire, v) },
	"table.exec.source.idle-timeout": func(o *options, v string) string {
		d, ok := idleTimeout(v)
		o.idle = d
		return wrongSpan(ok)
	},
	"table.exec.sink.not-null-enforcer": func(o *options, v string) string {
		o.dropsNull = strings.EqualFold(v, "drop")
		if !o.dropsNull && !strings.EqualFold(v, "error") {
			return "use error or drop"
		}
		return ""
	},
	"execution.checkpointing.interval": func(o *options, v string) string {
		d, ok := duration.ParseSQL(v)
		o.checkpoint.Interval = d
		return wrongSpan(ok)
	},
	"execution.checkpointing.min-pause": func(o *options, v string) string {
		d, ok := duration.ParseSQL(v)
		o.checkpoint.MinPause = d
		return wrongSpan(ok)
	},
	"execution.checkpointing.timeout": func(o *options, v string) string {
		d, ok := duration.ParseSQL(v)
		o.checkpoint.Timeout = d
		return wrongSpan(ok)
	},
	"execution.checkpointing.num-retained": func(o *options, v string) string {
		const defaultRetain, maxRetain = 2, 3 // in addition to the last checkpoint
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 {
			return "use a positive integer"
		}
		o.checkpoint.Retain = min(max(n-1, defaultRetain), maxRetain)
		return ""
	},
	"execution.checkpointing.savepoint-interval": func(o *options, v string) string { // Weir's own
		if strings.EqualFold(v, "none") {
			o.checkpoint.SavepointInterval = pipelinespec.NoLimit
			return ""
		}
		d, ok := duration.ParseSQL(v)
		o.checkpoint.SavepointInterval = cmp.Or(d, pipelinespec.NoLimit)
		return wrongSpan(ok)
	},
	"execution.checkpointing.savepoint-retention": func(o *options, v string) string { // Weir's own
		d, ok := duration.ParseSQL(v)
		o.checkpoint.SavepointRetention = d
		return wrongSpan(ok)
	},
	"pipeline.errors": func(o *options, v string) string { // Weir's own
		if o.errors = pipelinespec.Policy(strings.ToLower(v)); o.errors != pipelinespec.Fail && o.errors != pipelinespec.DeadLetter {
			return "use dead_letter or fail"
		}
		return ""
	},
	"pipeline.sink-changes": func(o *options, v string) string { // Weir's own
		if o.allChanges = strings.EqualFold(v, "all"); !o.allChanges && !strings.EqualFold(v, "net") {
			return "use net or all"
		}
		return ""
	},
	"pipeline.backfill": func(o *options, v string) string { // Weir's own
		var backfill bool
		hint := setFlag(&backfill, v)
		o.noBackfill = !backfill
		return hint
	},
	"pipeline.sleep": func(o *options, v string) string { // Weir's own
		if strings.EqualFold(v, "never") {
			o.sleep = pipelinespec.NoLimit
			return ""
		}
		d, ok := duration.ParseSQL(v)
		if o.sleep = d; !ok || d < pipelinespec.LeastSleepAfter {
			return "use never, or a duration of at least 1 s"
		}
		return ""
	},
	"state.backend.type": func(o *options, v string) string {
		o.backend = map[string]string{"auto": pipelinespec.Auto, "hashmap": pipelinespec.Memory, "memory": pipelinespec.Memory, "rocksdb": pipelinespec.Disk, "forst": pipelinespec.Disk, "filesystem": pipelinespec.Memory, "disk": pipelinespec.Disk}[strings.ToLower(v)]
		if o.backend == "" {
			return "use auto or disk"
		}
		return ""
	},
}

// windowEmit returns the early and late results of windows. As in Flink, enabling late results without an allowed lateness
// uses the state TTL.
func (o *options) windowEmit() trigger.Emit {
	lateness := o.lateness
	if o.lateFire != nil {
		if lateness = cmp.Or(lateness, time.Duration(o.ttl)*time.Millisecond); !*o.lateFire {
			lateness = 0
		}
	}
	return trigger.Emit{Lateness: lateness.Microseconds(), Early: o.earlyFire}
}

func setFlag(flag *bool, v string) (hint string) {
	if *flag = strings.EqualFold(v, "true"); !*flag && !strings.EqualFold(v, "false") {
		return "use true or false"
	}
	return ""
}

func wrongSpan(ok bool) string {
	if ok {
		return ""
	}
	return "use a duration such as 10 s, 5 min or 24 h"
}

func (r *reader) set(s *syntax.Set) *syntax.Error {
	if s.Option.IsRecord() {
		return checkRecord(s.Option)
	}
	key := cmp.Or(renamedSettings[s.Option.Key], s.Option.Key)
	if only, ok := fixedSettings[key]; ok {
		if !strings.EqualFold(only, s.Option.Value) {
			return refuse(s.Option, "use '"+only+"', or remove the setting", "%s = %q is not supported", key, s.Option.Value)
		}
		return nil
	}
	apply, ok := settings[key]
	if warning := ignoredSettings.warning(key); !ok && warning != "" {
		r.warnOnce(s.Option, warning, "remove the setting")
		return nil
	}
	if s.Option.Key == "execution.savepoint.path" || s.Option.Key == "execution.state-recovery.path" {
		return refuse(s.Option, "remove the setting, and pass --from-savepoint to weir pipeline apply", "option '%s' is not supported", s.Option.Key)
	}
	if !ok {
		var names []string
		for n := range settings {
			names = append(names, n)
		}
		return refuse(s.Option, nearest.Suggest(s.Option.Key, names), "unknown option '%s'", s.Option.Key)
	}
	if hint := apply(&r.options, s.Option.Value); hint != "" {
		return refuse(s.Option, hint, "invalid value '%s' for %s", s.Option.Value, s.Option.Key)
	}
	return nil
}
