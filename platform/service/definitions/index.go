package definitions

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/changesets"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/tables"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// A persistent index is a statement in the script of its view's pipeline, directly after the view.

// viewOfIndex returns the view that has an index, or nil. Files can repeat a name, so it prefers a view that a statement
// has created.
func (x *execution) viewOfIndex(ctx context.Context, name string) (found *pipelines.View, err error) {
	views, err := x.deploy.Views(ctx, x.namespace)
	for i := range views {
		if !slices.ContainsFunc(views[i].Indexes, func(index view.Index) bool { return index.Name == name }) {
			continue
		}
		found = &views[i]
		if s, err := x.storedScript(ctx, found.Pipeline); err != nil || s.kind() != "" {
			return found, err
		}
	}
	return found, err
}

func (x *execution) createIndex(ctx context.Context, d *frontend.Definition) error {
	index := d.Statement.(*syntax.CreateIndex)
	name, on := index.Name.Text, index.View[len(index.View)-1]
	owner, unlisted := x.viewOfIndex(ctx, name)
	p, err := x.pipelineOfView(ctx, x.namespace, on.Text)
	switch err := cmp.Or(checkName(d, name), tables.CheckDatabase(index.View, x.namespace), unlisted, err); {
	case err != nil:
		return err
	case p == nil:
		return reject(on, "only materialized views can have indexes", "materialized view %s does not exist", on.Text)
	case owner != nil && d.Conditional:
		x.report("index %s already exists", name)
		return nil
	case owner == nil:
		x.warnUnlessRunning(p)
		return x.changeIndex(ctx, d, p.Name, on.Text, "created index "+name, func(s *stored) string { return s.withIndex(index) })
	}
	s, err := x.storedScript(ctx, owner.Pipeline)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(s.indexes, func(other *syntax.CreateIndex) bool { return other.String() == index.String() }) {
		return reject(index.Name, "choose a different name, or first run DROP INDEX", "index %s already exists with a different definition", name)
	}
	x.report("index %s is unchanged", name)
	return nil
}

// existingIndex returns the view of the index that d drops or renames. It is nil if the index is missing and d has IF EXISTS.
func (x *execution) existingIndex(ctx context.Context, d *frontend.Definition) (*pipelines.View, error) {
	switch owner, err := x.viewOfIndex(ctx, d.Name().Text); {
	case err != nil:
		return nil, err
	case owner != nil:
		return owner, nil
	case !d.Conditional:
		return nil, problem.Hint(problem.Refuse(catalog.ErrNotFound, "index %s does not exist", d.Name().Text), "SHOW INDEXES lists the existing ones")
	}
	x.report("index %s does not exist", d.Name().Text)
	return nil, nil
}

func (x *execution) dropIndex(ctx context.Context, d *frontend.Definition) error {
	owner, err := x.existingIndex(ctx, d)
	if owner == nil {
		return err
	}
	name := d.Name().Text
	return x.changeIndex(ctx, d, owner.Pipeline.Name, owner.Name, "dropped index "+name, func(s *stored) string { return s.withoutIndex(name) })
}

// renameIndex only edits the script. The planner continues the entries of the index.
func (x *execution) renameIndex(ctx context.Context, d *frontend.Definition) error {
	owner, err := x.existingIndex(ctx, d)
	if owner == nil {
		return err
	}
	from, to := d.Name().Text, d.NewName.Text
	other, err := x.viewOfIndex(ctx, to)
	if err := cmp.Or(checkName(d, to), err); err != nil {
		return err
	}
	if other != nil {
		return reject(d.NewName, "choose a different name, or first run DROP INDEX", "index %s already exists", to)
	}
	return x.changeIndex(ctx, d, owner.Pipeline.Name, owner.Name, "renamed index "+from+" to "+to, func(s *stored) string { return s.withIndexNamed(from, to) })
}

// changeIndex updates the pipeline of a view in place to the script that edit returns, and then reports done.
func (x *execution) changeIndex(ctx context.Context, d *frontend.Definition, pipeline, on, done string, edit func(*stored) string) error {
	r := &changesets.Request{Basis: x.deploy.Catalog(), Statement: &deploy.Statement{Edits: true}}
	p, err := x.deploy.Find("change an index of", x.namespace, pipeline)
	if err != nil {
		return err
	}
	s, err := x.owned(ctx, &frontend.Definition{Kind: frontend.KindMaterializedView, Path: []syntax.Name{{Span: d.Name().Span, Text: on}}}, p)
	if err != nil {
		return err
	}
	if _, ok := x.deploy.Catalog().Successor(p); ok {
		return problem.Hint(problem.Refuse(catalog.ErrConflict, "materialized view %s is being replaced", on), "retry the statement after the backfill")
	}
	text := edit(s)
	if _, err := x.change(ctx, &script{pipeline: pipeline, text: text}, r); err != nil {
		return x.locate(d, &script{text: text}, err)
	}
	x.report("%s", done)
	return nil
}

func (s *stored) withIndex(index *syntax.CreateIndex) string {
	end := s.outputs[0].Statement.At().To
	for _, other := range s.indexes {
		end = other.At().To
	}
	return s.text[:end] + ";\n" + index.String() + s.text[end:]
}

func (s *stored) withoutIndex(name string) string {
	for _, index := range s.indexes {
		if at := index.At(); index.Name.Text == name {
			return s.text[:at.From] + strings.TrimPrefix(s.text[at.To:], ";\n")
		}
	}
	return s.text
}

func (s *stored) withIndexNamed(from, to string) string {
	for _, index := range s.indexes {
		if renamed, at := *index, index.At(); index.Name.Text == from {
			renamed.Name.Text = to
			return s.text[:at.From] + renamed.String() + s.text[at.To:]
		}
	}
	return s.text
}

// keepIndexes adds the current indexes of a view to its new script, if their columns remain. It returns notes about the others.
func (x *execution) keepIndexes(ctx context.Context, current *stored, s *script) (notes []string, err error) {
	if len(current.indexes) == 0 {
		return nil, nil
	}
	if err := x.deploy.PushInlineFunctions(ctx, x.namespace, frontend.ParseSQL(nil, s.text)); err != nil {
		return nil, err
	}
	_, g, err := x.deploy.PlanFile(ctx, x.namespace, s.text)
	if err != nil {
		return nil, err
	}
	views, err := pipelines.ViewsOf(g)
	if err != nil || len(views) != 1 {
		return nil, err
	}
	gone := func(c syntax.IndexColumn) bool {
		return !slices.ContainsFunc(views[0].Columns, func(o view.Column) bool { return o.Name == c.Name.Text && !o.Type.Kind.Nested() })
	}
	for _, index := range current.indexes {
		if at := slices.IndexFunc(index.Columns, gone); at >= 0 {
			notes = append(notes, fmt.Sprintf("dropped index %s, because the view no longer has a scalar column %s", index.Name.Text, index.Columns[at].Name.Text))
		} else {
			s.text += index.String() + ";\n"
		}
	}
	return notes, nil
}

func (s Inventory) showIndexes(ctx context.Context, namespace string) (*sqlfile.Answer, error) {
	views, err := s.Pipelines.Views(ctx, namespace)
	a := &sqlfile.Answer{Columns: []string{"index", "view", "columns", "state"}}
	for _, v := range slices.DeleteFunc(views, func(v pipelines.View) bool { return len(v.Indexes) == 0 }) {
		m, err := pipelines.ReadViewManifest(ctx, s.Pipelines.Options.Blobs, v.Pipeline, s.Pipelines.Options.ManifestName)
		for _, index := range v.Indexes {
			state := "building"
			if err != nil {
				state = "unknown: " + err.Error()
			} else if m != nil && index.ReadyIn(m, v.Operator) {
				state = "ready"
			}
			a.Rows = append(a.Rows, []string{index.Name, v.Name, columnList(index.Columns), state})
		}
	}
	return a, err
}

func columnList(columns []view.IndexColumn) string {
	names := make([]string, len(columns))
	for i, c := range columns {
		if names[i] = c.Name; c.Descending {
			names[i] += " DESC"
		}
	}
	return strings.Join(names, ", ")
}
