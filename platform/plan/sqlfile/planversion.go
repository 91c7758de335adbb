package sqlfile

import (
	"strconv"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planversion"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

const planVersionOption = "pipeline.plan-version"

// VersionedCatalog is a Topics whose cluster may not support the latest plan version.
type VersionedCatalog interface {
	// PlanVersion returns the version that applies unless the script or the caller selects one.
	PlanVersion() planversion.Version
}

// ParseVersion is Parse with the plan version that applies unless the script sets one.
func ParseVersion(name, sql string, topics Topics, version planversion.Version) (*Script, []pipelinespec.Problem) {
	return parse(name, sql, topics, options{version: version})
}

// PipelineName returns the name that a script sets, without compiling the script.
func PipelineName(sql string) string {
	statements, _ := syntax.Parse(sql) // errors are reported when the script is compiled
	return pipelineName(lastSetting(statements, "pipeline.name"))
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

// choosePlanVersion fixes the version before any statement is bound, because it applies to the whole script.
func (o *options) choosePlanVersion(statements []syntax.Statement, topics Topics) {
	cluster, restricts := topics.(VersionedCatalog)
	if v, ok := parsePlanVersion(lastSetting(statements, planVersionOption)); ok {
		o.version = v
	} else if o.version == 0 && restricts {
		o.version = cluster.PlanVersion()
	} else if o.version == 0 {
		o.version = planversion.Latest
	}
}

func parsePlanVersion(value string) (planversion.Version, bool) {
	n, err := strconv.Atoi(value)
	v := planversion.Version(n)
	return v, err == nil && v >= planversion.V1 && v <= planversion.Latest
}

func checkPlanVersion(_ *options, value string) (hint string) {
	if _, ok := parsePlanVersion(value); !ok {
		return "use 1, 2 or 3"
	}
	return ""
}
