package deploy

import (
	"cmp"

	"github.com/weirstream/weir/platform/migrate"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Preview plans the migration of a stored revision without a cluster.
type Preview struct {
	planner.World
	Namespace  string
	Graph      *jobgraph.Graph
	ModuleName func(digest string) string
}

// Before implements planner.Revised.
func (p Preview) Before() *jobgraph.Graph { return p.Graph }

// Positioned implements planner.LogSharing.
func (p Preview) Positioned() *jobgraph.Graph { return p.Graph }

// Compiler is frontend.Script.Compile, or a replacement for it.
type Compiler func(script *frontend.Script, meter *budget.Meter, defaults map[string]string) (*pipelinespec.Pipeline, []pipelinespec.Problem, error)

// Choose returns the route of a text that migrate.Text has returned.
func (p Preview) Choose(text []byte, compile Compiler) (migrate.Choice, error) {
	script := frontend.Parse(nil, text)
	return migrate.Choose(migrate.Pipeline{
		Graph: p.Graph, Script: script, ModuleName: p.ModuleName,
		Compile: func(defaults map[string]string) (*pipelinespec.Pipeline, error) {
			compiled, _, err := compile(script, nil, defaults)
			return compiled, err
		},
		Continues: func(f *pipelinespec.Pipeline) error {
			_, err := p.Place(f, nil)
			return err
		},
	})
}

// Place returns the job graph of a plan, or a *migrate.ChangeError unless it keeps all state and results.
func (p Preview) Place(f *pipelinespec.Pipeline, scale planner.Scale) (*jobgraph.Graph, error) {
	f.Namespace.Value = cmp.Or(p.Namespace, f.Namespace.Value)
	placed, problems, err := planner.MakeMetered(nil, f, p, scale)
	if err != nil {
		return nil, err
	}
	if len(problems) > 0 {
		return nil, &migrate.ChangeError{Reason: problems[0].Message}
	}
	return placed.Graph, unchanged(&plan{definition: &definition{baseline: baseline{oldGraph: p.Graph}, compiled: f}, Plan: placed})
}
