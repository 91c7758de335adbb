// Package planversion numbers the ways in which SQL scripts and pipeline files are planned.
//
// The operators, keys and state layouts that a script is planned into must not change while a pipeline runs, or an
// upgrade would discard its state. A pipeline therefore records its plan version in its job graph and keeps it. A
// rule that changes the plans of a released version requires a new version. features.go lists the differences.
package planversion

import (
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Version selects the optimizer rules and the way in which operators are identified.
type Version int

const (
	// V1 plans as the release de01b096 does. An operator's ID is a hash of its configuration.
	V1 Version = 1
	// V2 optimizes the logical plan and identifies state by its meaning.
	V2 Version = 2
	// V3 is not released yet, so its plans can still change.
	V3 Version = 3
	// Latest is the version of local runs, and the one to which --replan moves a pipeline.
	Latest = V3
)

// Of returns the version with which a job graph was planned. Graphs that record none are of version 1.
func Of(g *jobgraph.Graph) Version { return max(V1, Version(g.PlanVersion), Version(g.FileVersion)) }

// Stored returns the number that plans and job graphs record. It is zero for version 1, which has to remain readable
// by programs that predate plan versions.
func (v Version) Stored() int {
	if v <= V1 {
		return 0
	}
	return int(v)
}
