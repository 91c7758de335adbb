package sqlfile

import (
	"cmp"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/base/duration"
	"github.com/weirstream/weir/platform/engine/operator/window/trigger"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// watermarkPrefix starts the table options that control watermarks, whatever the connector.
const watermarkPrefix = "scan.watermark."

// neverIdle is the idle timeout of a source whose partitions never become idle.
const neverIdle = -time.Millisecond

// watermarkOptions are the watermark settings of a table. Zero values select the defaults.
type watermarkOptions struct {
	idle, maxDrift time.Duration
}

// idleTimeout parses an idle timeout. As in Flink, zero disables idleness.
func idleTimeout(value string) (time.Duration, bool) {
	d, ok := duration.ParseSQL(value)
	if d == 0 {
		return neverIdle, ok
	}
	return max(d, time.Millisecond), ok
}

// set applies a table option that starts with watermarkPrefix.
func (w *watermarkOptions) set(o syntax.Option) *syntax.Error {
	ok, hint := true, "use a duration such as '10 s' or '5 min'"
	switch strings.TrimPrefix(o.Key, watermarkPrefix) {
	case "idle-timeout":
		w.idle, ok = idleTimeout(o.Value)
	case "alignment.max-drift":
		w.maxDrift, ok = duration.ParseSQL(o.Value)
	case "alignment.update-interval": // alignment is checked before every batch
		_, ok = duration.ParseSQL(o.Value)
	case "alignment.group": // each task aligns the partitions that it reads
	case "emit.strategy": // the watermark follows every row that advances it
		ok, hint = strings.EqualFold(o.Value, "on-event") || strings.EqualFold(o.Value, "on-periodic"), "use 'on-event' or 'on-periodic'"
	default:
		return refuse(o, "the supported options are idle-timeout, emit.strategy, alignment.group, alignment.max-drift and alignment.update-interval",
			"unknown watermark option '%s'", o.Key)
	}
	if !ok {
		return refuse(o, hint, "invalid value '%s' for option '%s'", o.Value, o.Key)
	}
	return nil
}

// apply configures a source that has a watermark. defaultIdle is the script's idle timeout.
func (w *watermarkOptions) apply(e *pipelinespec.EventTime, defaultIdle time.Duration) {
	if e.Watermark != nil {
		e.Idle, e.MaxDrift = cmp.Or(w.idle, defaultIdle), w.maxDrift
	}
}

// WithMinimumDelay delays a watermark by one millisecond if it equals the event time. A watermark covers its own millisecond,
// so the second of two rows with the same time would otherwise be late.
func WithMinimumDelay(watermark, eventTime *expr.Node) *expr.Node {
	undelayed := watermark
	if watermark.Op == expr.OpCall && watermark.Name == "ADD INTERVAL" {
		if delay, _ := expr.Fold(watermark.Args[1]); delay.Op == expr.OpConstant && delay.Value.Int == 0 {
			undelayed = watermark.Args[0]
		}
	}
	if undelayed.String() != eventTime.String() {
		return watermark
	}
	delayed, err := expr.Call("-", "", eventTime, expr.Literal(sqltype.Of(sqltype.Millis), expr.Constant{Int: trigger.Millisecond}))
	if err != nil {
		return watermark
	}
	return delayed
}
