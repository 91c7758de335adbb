package definitions

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// resolveRenamed changes the kind of ALTER TABLE … RENAME TO if its object is a materialized view or an index. batch contains the
// preceding statements that have not run yet.
func (x *execution) resolveRenamed(ctx context.Context, d *frontend.Definition, batch []*frontend.Definition) error {
	if !d.RenamesAnyRelation() {
		return nil
	}
	name := d.Name().Text
	defines := func(earlier *frontend.Definition) bool {
		return cmp.Or(earlier.NewName, new(earlier.Name())).Text == name
	}
	if _, isDefined := x.deploy.Catalog().Table(x.namespace, name); isDefined || slices.ContainsFunc(batch, defines) {
		return nil
	}
	p, err := x.pipelineOfView(ctx, x.namespace, name)
	if p != nil {
		d.Kind = frontend.KindMaterializedView
		return nil
	}
	owner, unlisted := x.viewOfIndex(ctx, name)
	if owner != nil {
		d.Kind = frontend.KindIndex
	}
	return cmp.Or(err, unlisted)
}

// renameView updates the pipeline of a materialized view and its readers in place. The pipeline keeps its name.
func (x *execution) renameView(ctx context.Context, d *frontend.Definition) error {
	from, to := d.Name().Text, *d.NewName
	r := &changesets.Request{Basis: x.deploy.Catalog(), Renames: map[string]string{from: to.Text}, Statement: &deploy.Statement{Edits: true}}
	p, err := x.pipelineOfView(ctx, x.namespace, from)
	other, unlisted := x.pipelineOfView(ctx, x.namespace, to.Text)
	_, isDefined := r.Basis.Table(x.namespace, to.Text)
	switch err := cmp.Or(err, unlisted, checkName(d, to.Text)); {
	case err != nil:
		return err
	case p == nil && d.Conditional:
		x.report("materialized view %s does not exist", from)
		return nil
	case p == nil:
		return problem.Hint(problem.Refuse(catalog.ErrNotFound, "materialized view %s does not exist", from), "SHOW MATERIALIZED VIEWS lists the existing ones")
	case other != nil || isDefined:
		return reject(to, "drop the existing object first", "a table or view named %s already exists", to.Text)
	}
	current, err := x.owned(ctx, d, p)
	if err != nil {
		return err
	}
	s, done := &script{pipeline: p.Name, text: current.withViewNamed(to.Text)}, len(x.out.GetDone())
	if _, err := x.change(ctx, s, r); err != nil {
		return x.locate(d, s, err)
	}
	x.out.Done = slices.Insert(x.out.Done, done, "renamed materialized view "+from+" to "+to.Text)
	return nil
}

// withViewNamed returns the script that a statement with another name for the view would have created.
func (s *stored) withViewNamed(name string) string {
	text, path := s.text, []syntax.Name{{Text: name}}
	for _, index := range slices.Backward(s.indexes) {
		renamed, at := *index, index.At()
		renamed.View = path
		text = text[:at.From] + renamed.String() + text[at.To:]
	}
	v := *s.outputs[0].Statement.(*syntax.CreateView)
	v.Name = path
	setting, locals, _ := strings.Cut(text[len(s.heading)+1:v.At().From], "\n") // see scriptOf
	statements := locals + v.String()
	return headingOf(statements) + "\n" + setting + "\n" + statements + text[v.At().To:]
}

// pipelineNameFor returns the name for the pipeline of a new view. That is the view's name, unless it is too long, or the pipeline
// of a renamed view has kept it.
func (x *execution) pipelineNameFor(ctx context.Context, view string) (string, error) {
	name := view
	if len(name) > maxPipelineName {
		name = withDigest(name, name)
	}
	for {
		p, exists := x.deploy.Catalog().PipelineNamed(x.namespace, name)
		if !exists {
			return name, nil
		}
		if s, err := x.storedScript(ctx, p); err != nil || s.kind() != frontend.KindMaterializedView || s.outputs[0].Name().Text == view {
			return name, err
		}
		name = withDigest(name, name)
	}
}
