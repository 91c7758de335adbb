package definitions

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// heading starts the script of a pipeline that a statement has created. The digest of the submitted script follows.
const heading = "-- Created by a SQL statement: "

const nameSetting = "pipeline.name"

// local is a setting or a temporary object, which is copied into the scripts of later statements.
type local struct {
	*frontend.Definition
	text string
}

func localOf(script string, d *frontend.Definition) local {
	if v, ok := d.Statement.(*syntax.CreateView); ok && v.Materialized { // no pipeline maintains the view of a session
		plain := *v
		plain.Materialized, plain.Options = false, nil
		return local{d, plain.String()}
	}
	at := d.Statement.At()
	return local{d, script[at.From:at.To]}
}

// script is the pipeline of one statement. Its text does not depend on the statement's position, or on OR REPLACE.
type script struct {
	pipeline string
	text     string
	heading  string      // the first line
	verbatim syntax.Span // the part of text that equals the end of the user's statement
	notes    []string    // to report when the script has replaced another
}

// scriptOf returns the script for a statement whose last verbatim bytes are as the user wrote them.
func (x *execution) scriptOf(d *frontend.Definition, pipeline, statement string, verbatim int) (*script, error) {
	var b strings.Builder
	previewed := false // the session has a preview of the same view, which the script omits
	for _, l := range x.locals {
		set, isSetting := l.Statement.(*syntax.Set)
		switch {
		case l.Kind == "" && !isSetting:
			return nil, reject(d.Statement, "run the statement in a new session", "a persistent %s cannot be created after %s", d.Kind, l.text)
		case isSetting && set.Option.Key == nameSetting:
		case l.Kind == d.Kind && l.Name().Text == d.Name().Text:
			previewed = true
		case previewed && l.Verb == "DROP" && l.Kind == frontend.KindView && l.Name().Text == d.Name().Text:
			previewed = false
		default:
			b.WriteString(l.text + ";\n")
		}
	}
	b.WriteString(statement)
	s := &script{pipeline: pipeline, heading: headingOf(b.String())}
	s.text = fmt.Sprintf("%s\nSET '%s' = '%s';\n%s", s.heading, nameSetting, pipeline, b.String())
	s.verbatim = syntax.Span{From: len(s.text) - verbatim, To: len(s.text)}
	s.text += ";\n"
	return s, nil
}

func headingOf(statements string) string {
	return fmt.Sprintf("%s%.16s", heading, jobgraph.DigestOf([]byte(statements)))
}

// locate moves the problems in an error from the pipeline's script to the user's.
func (x *execution) locate(d *frontend.Definition, s *script, err error) error {
	bad, ok := errors.AsType[*pipelines.ProblemsError](err)
	if !ok {
		return err
	}
	for i := range bad.Problems {
		p, at := &bad.Problems[i], d.Statement.At()
		if offset := sqlfile.Offset(s.text, p.Pos); s.verbatim.From <= offset && offset < s.verbatim.To {
			at.From = at.To - (s.verbatim.To - offset)
		}
		p.Pos = sqlfile.Position(x.input.SQL.Text, at)
	}
	return bad
}

// maxPipelineName leaves room for the suffixes of a pipeline's backfill and dead-letter topic.
const maxPipelineName = 50

// withDigest returns a pipeline name that starts like name and identifies content.
func withDigest(name, content string) string {
	suffix := fmt.Sprintf("-%.8s", jobgraph.DigestOf([]byte(content)))
	return name[:min(len(name), maxPipelineName-len(suffix))] + suffix
}

// stored is the script of an existing pipeline.
type stored struct {
	text    string
	heading string
	outputs []*frontend.Definition // the statements that produce rows
	indexes []*syntax.CreateIndex
}

// kind returns the kind of the statement that owns the pipeline. It is empty if the pipeline was applied from a file.
func (s *stored) kind() string {
	if !strings.HasPrefix(s.heading, heading) || len(s.outputs) != 1 {
		return ""
	}
	if _, insert := s.outputs[0].Statement.(*syntax.Insert); insert {
		return frontend.KindPipeline
	}
	return s.outputs[0].Kind
}

func (s Inventory) storedScript(ctx context.Context, p *catalog.Pipeline) (*stored, error) {
	text, err := s.Pipelines.StoredText(ctx, p.Current.Graph, p.Current.Spec)
	if err != nil {
		return nil, fmt.Errorf("read the script of pipeline %s: %w", p.Name, err)
	}
	out := &stored{text: string(text)}
	out.heading, _, _ = strings.Cut(out.text, "\n")
	for _, statement := range frontend.ParseSQL(nil, out.text).SQL.Statements { // a pipeline file has none
		if index, ok := statement.(*syntax.CreateIndex); ok {
			out.indexes = append(out.indexes, index)
		}
		if sqlfile.IsQuery(statement) {
			out.outputs = append(out.outputs, frontend.DefinitionOf(statement))
		}
	}
	return out, nil
}

// owned returns the script of a pipeline if a statement of the same kind as d has created it.
func (x *execution) owned(ctx context.Context, d *frontend.Definition, p *catalog.Pipeline) (*stored, error) {
	s, err := x.storedScript(ctx, p)
	switch {
	case err != nil:
		return nil, err
	case s.kind() == "":
		return nil, reject(d.Name(), "edit the file and run weir pipeline apply, or run weir pipeline delete "+p.Name,
			"%s belongs to pipeline %s, which was applied from a file", d.Name().Text, p.Name)
	case s.kind() != d.Kind || d.Kind != frontend.KindPipeline && s.outputs[0].Name().Text != d.Name().Text:
		return nil, reject(d.Name(), "use DROP "+strings.ToUpper(s.kind())+" to remove it", "%s is the name of a %s", p.Name, s.kind())
	}
	return s, nil
}
