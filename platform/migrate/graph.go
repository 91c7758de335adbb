// Package migrate brings what earlier releases have stored into today's form: job graphs, operator state, scripts and
// table definitions. Its steps are one-way and repeatable, and no other package branches on what a release has planned.
//
// DecodeGraph is the only decoder of stored job graphs. Its result runs as it is, so that a pipeline continues while its
// cluster is upgraded. Choose then selects the plan of the revision that replaces it. ADR 204 has the reasons.
package migrate

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/base/panics"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/store/state"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// planVersion numbers the planners of earlier releases. A pipeline has kept the version with which it was created.
type planVersion int

const (
	version1 planVersion = 1 // of 0.1 and 0.2, and of the pipeline files of 0.3
	version2 planVersion = 2 // of the scripts of 0.3
	version3 planVersion = 3 // of 0.4
)

// formerGraph is a job graph of the formats 1 to 8. Its version fields are zero for version 1.
type formerGraph struct {
	jobgraph.Graph
	PlanVersion planVersion `json:"plan_version"` // of a script
	FileVersion planVersion `json:"file_version"` // of a pipeline file
}

// compiledID matches the IDs that the SQL compiler assigns.
var compiledID = lazyregexp.New(`_[0-9a-f]{10}($|\.)`)

// DecodeGraph decodes a job graph of any release. The result keeps its stored Version, its IDs and its topology.
func DecodeGraph(b []byte) (*jobgraph.Graph, error) {
	g, err := jobgraph.Decode(b)
	if err == nil {
		return g, nil
	}
	var former formerGraph
	if len(b) > jobgraph.MaxGraphBytes || json.Unmarshal(b, &former) != nil || former.Version < 1 || !IsFormer(&former.Graph) {
		return nil, err
	}
	// An uploaded graph can have operators with the wrong number of inputs or arguments.
	if err := panics.Catch(former.upgrade); err != nil {
		return nil, fmt.Errorf("cannot migrate the job graph from format %d: %w", former.Version, err)
	}
	return &former.Graph, nil
}

// IsFormer reports whether an earlier release has stored a graph.
func IsFormer(g *jobgraph.Graph) bool { return g.Version < jobgraph.FormatVersion }

func (f *formerGraph) upgrade() error {
	g, version := &f.Graph, max(version1, f.PlanVersion, f.FileVersion)
	if err := g.Validate(); err != nil {
		return err
	}
	g.SQL, g.Defaults = f.PlanVersion != 0, formerDefaults()
	for _, o := range g.Operators() {
		g.SQL = g.SQL || registry.Of(o.Kind).Origin == registry.SQL && compiledID.MatchString(o.ID)
		if err := upgradeFields(o); err != nil {
			return fmt.Errorf("operator %s: %w", o.ID, err)
		}
	}
	g.KeptOperators = g.SQL && version < version3
	plan := physical.LoadPlan(g)
	for i := range plan.Nodes {
		n := plan.Nodes[i]
		if err := upgradeOperator(n, g.SQL && version == version1); err != nil {
			return fmt.Errorf("operator %s: %w", n.Stored.ID, err)
		}
		if n.Stored.ConvertedFrom == n.Kind { // only its replacement tells its readers whether it retracts
			plan = physical.LoadPlan(g)
		}
	}
	if err := markSignedZeros(g, plan); err != nil {
		return err
	}
	if version < version3 {
		plan = physical.LoadPlan(g)
		if slices.ContainsFunc(plan.Nodes, retractsLongKeys) {
			g.KeyLimit = state.NarrowKeyBytes
		}
		if g.SQL {
			markFaults(plan, version)
			return keepEmptyAggregates(plan, version)
		}
	}
	return nil
}

// retractsLongKeys reports whether an operator can receive the retraction of a row that it has rejected for its size.
func retractsLongKeys(n *physical.Node) bool {
	for _, in := range n.Inputs {
		if len(n.Key) > 0 && in.Changelog && slices.ContainsFunc(in.Schema.Fields, hasVariableSize) {
			return true
		}
	}
	return false
}

func hasVariableSize(f schema.Field) bool { return f.Type.Kind.VarLen() || f.Type.Kind.Nested() }
