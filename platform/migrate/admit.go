package migrate

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// ErrUpgrading reports a job that has to wait for the upgrade, because it cannot run together with earlier processes.
var ErrUpgrading = errors.New("continues when all processes have been upgraded")

// Admit returns an error if a job must not run in a cluster with the given catalog format.
func Admit(g *jobgraph.Graph, format int) error {
	if format >= catalog.Format {
		return Faults(g)
	}
	for _, stage := range g.Stages {
		for i := range stage.Operators {
			switch o := &stage.Operators[i]; {
			case o.ConvertedFrom != "":
				return fmt.Errorf("the pipeline converts its state, and therefore %w", ErrUpgrading)
			case IsFormer(g) && stage.Parallelism > 1 && reassignsSplits(o):
				return fmt.Errorf("this version assigns the splits of %s to other tasks, so the pipeline %w", physical.Title(o), ErrUpgrading)
			}
		}
	}
	return Faults(g)
}

// reassignedSources are the connectors whose splits 0.4 has assigned by their index, which they no longer do in every case.
var reassignedSources = []string{"history", "postgres", "mysql", "sqlite"}

// reassignsSplits reports whether the tasks of a source in 0.4 and in this version could both read a split, or both omit it.
func reassignsSplits(o *jobgraph.Operator) bool {
	c := physical.As[source.Config](o)
	if c == nil {
		return false
	}
	if c.Connector == "file" {
		var options struct{ Splits json.Number }
		return json.Unmarshal(c.Options, &options) != nil || options.Splits != "" && options.Splits != "1"
	}
	return slices.Contains(reassignedSources, c.Connector)
}
