package definitions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Inventory describes the definitions that run as pipelines.
type Inventory struct{ Pipelines *pipelines.Service }

// Show answers SHOW PIPELINES, SHOW INDEXES, SHOW MATERIALIZED VIEWS and SHOW CREATE MATERIALIZED VIEW.
func (s Inventory) Show(ctx context.Context, namespace string, look *syntax.Look) (*sqlfile.Answer, error) {
	switch look.What {
	case "INDEXES":
		return s.showIndexes(ctx, namespace)
	case "MATERIALIZED VIEWS":
		views, err := s.Pipelines.Views(ctx, namespace)
		a := &sqlfile.Answer{Columns: []string{"view", "pipeline", "state"}}
		for _, v := range views {
			a.Rows = append(a.Rows, []string{v.Name, v.Pipeline.Name, string(v.Pipeline.Shown())})
		}
		return a, err
	case "CREATE MATERIALIZED VIEW":
		return s.showCreateView(ctx, namespace, look.Name[len(look.Name)-1].Text)
	}
	return s.showPipelines(ctx, namespace)
}

func (s Inventory) showPipelines(ctx context.Context, namespace string) (*sqlfile.Answer, error) {
	state := s.Pipelines.Catalog()
	reads, err := s.Pipelines.ViewReads(ctx, state, namespace)
	inputs := map[string][]string{}
	for _, r := range reads {
		inputs[r.Reader.UID] = append(inputs[r.Reader.UID], r.View+"("+strings.Join(r.Columns.Names(), ", ")+")")
	}
	a := &sqlfile.Answer{Columns: []string{"pipeline", "state", "reads_views", "error"}}
	for p := range state.Pipelines(namespace) {
		if p.Succeeded {
			continue
		}
		failure := ""
		if p.Job.Error != nil && (p.Job.State == catalog.JobFailed || p.Job.State == catalog.JobRestarting) {
			failure = p.Job.Error.Text
		}
		a.Rows = append(a.Rows, []string{p.Name, string(p.Shown()), strings.Join(inputs[p.UID], ", "), failure})
	}
	slices.SortFunc(a.Rows, slices.Compare)
	return a, err
}

func (s Inventory) showCreateView(ctx context.Context, namespace, name string) (*sqlfile.Answer, error) {
	p, err := s.pipelineOfView(ctx, namespace, name)
	if p == nil {
		return nil, cmp.Or(err, fmt.Errorf("materialized view %s does not exist", name))
	}
	script, err := s.storedScript(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, d := range script.outputs {
		if at := d.Statement.At(); d.Kind == frontend.KindMaterializedView && d.Name().Text == name {
			return &sqlfile.Answer{Columns: []string{"statement"}, Rows: [][]string{{script.text[at.From:at.To] + ";"}}}, nil
		}
	}
	return nil, fmt.Errorf("the script of pipeline %s has no statement for view %s", p.Name, name)
}
