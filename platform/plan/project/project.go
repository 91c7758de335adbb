// Package project divides the files of a project into persistent definitions and pipelines. The server and weir test both use it, so
// a test runs what is deployed.
//
// In a SQL file, each table, view, function, model and catalog is persistent unless it is TEMPORARY. The other statements of the
// file form one pipeline.
package project

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/budget"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// AutomaticRollback is the author of the change sets with which the server rolls back a project.
const AutomaticRollback = "automatic rollback"

// File is a SQL script or a pipeline file.
type File struct{ Path, Text string }

// Definition is a persistent table, view, function, model or catalog.
type Definition struct {
	Object catalog.Object
	View   bool
	// Statement is the stored form. A change set drops the object if it is empty.
	Statement string
	File      string
	// Source contains only the statement as it was written, at its position in the file. It can be nil.
	Source *frontend.Script
}

// Pipeline is the part of a file that runs.
type Pipeline struct {
	Name, File string
	Script     *frontend.Script
}

// Problem is an error in a file.
type Problem struct {
	File string
	pipelinespec.Problem
}

// Project is the result of Parse.
type Project struct {
	Definitions []Definition
	Pipelines   []Pipeline
	Problems    []Problem

	written []written
	files   map[catalog.Object]string // where each object is defined
}

// written is a CREATE statement of a persistent object.
type written struct {
	*frontend.Definition
	file   string
	zone   string
	script *frontend.Script
}

// Parse reads the files of a project. The meter can be nil. It returns an error if the meter stops it.
func Parse(meter *budget.Meter, files []File) (*Project, error) {
	p := &Project{files: map[catalog.Object]string{}}
	incomplete := false // a file with a syntax error can define tables that the others refer to
	for _, f := range files {
		text := strings.TrimPrefix(f.Text, "\ufeff")
		if !IsSQL(f.Path) {
			p.addPipelineFile(f.Path, frontend.Parse(meter, []byte(text)))
			continue
		}
		script := frontend.ParseSQL(meter, text)
		if script.SQL.Stopped != nil {
			return nil, script.SQL.Stopped
		}
		for _, e := range script.SQL.Errors {
			p.reject(f.Path, script.ProblemAt(e))
		}
		if len(script.SQL.Errors) > 0 {
			incomplete = true
		} else {
			p.addScript(meter, f.Path, script)
		}
	}
	if incomplete {
		return p, nil
	}
	for _, w := range p.written {
		statement, err := w.script.StoredForm(w.Definition, w.zone, p.like(1))
		if bad, ok := errors.AsType[*syntax.Error](err); ok {
			p.reject(w.file, w.script.ProblemAt(bad))
			continue
		}
		p.Definitions = append(p.Definitions, Definition{w.Object(), w.Kind == frontend.KindView, statement, w.file, w.script.Excerpt(w.Statement.At())})
	}
	return p, nil
}

// IsSQL reports whether a file of a project is a SQL script.
func IsSQL(path string) bool { return strings.EqualFold(filepath.Ext(path), ".sql") }

func (p *Project) reject(file string, problems ...pipelinespec.Problem) {
	for _, problem := range problems {
		p.Problems = append(p.Problems, Problem{file, problem})
	}
}

// claim reports whether an object has no other definition.
func (p *Project) claim(o catalog.Object, file string, at pipelinespec.Pos) bool {
	other, taken := p.files[o]
	if taken {
		p.reject(file, pipelinespec.Problem{Pos: at, Message: fmt.Sprintf("%s is already defined in %s", o, other), Hint: "all files of a project share their definitions, so remove or rename one"})
	} else {
		p.files[o] = file
	}
	return !taken
}

var start = pipelinespec.Pos{Line: 1, Column: 1}

func (p *Project) addPipeline(file, name string, script *frontend.Script) {
	if name == "" {
		p.reject(file, pipelinespec.Problem{Pos: start, Message: "the pipeline has no name", Hint: "add SET 'pipeline.name' = '…'; or use a file whose name starts with a letter"})
	} else if p.claim(catalog.ObjectOf(catalog.ObjectPipeline, name), file, start) {
		p.Pipelines = append(p.Pipelines, Pipeline{name, file, script})
	}
}

func (p *Project) addPipelineFile(file string, script *frontend.Script) {
	if f, problems := script.Pipeline(); len(problems) > 0 {
		p.reject(file, problems...)
	} else {
		p.addPipeline(file, f.Name.Value, script)
	}
}

func (p *Project) addScript(meter *budget.Meter, file string, script *frontend.Script) {
	reject := func(at syntax.Node, hint, message string) {
		p.reject(file, script.ProblemAt(&syntax.Error{Span: at.At(), Message: message, Hint: hint}))
	}
	var persistent []syntax.Span
	var local []syntax.Statement
	zone := ""
	for _, statement := range script.SQL.Statements {
		zone = frontend.ZoneAfter(statement, zone)
		switch d := frontend.DefinitionOf(statement); {
		case d.Verb == "ALTER" || d.Verb == "DROP":
			reject(statement, "edit or remove the CREATE statement instead", d.Verb+" is not supported in a project, whose files describe the desired objects")
		case d.Verb == "CREATE" && d.Kind == frontend.KindPipeline:
			reject(statement, "write only the INSERT; the file is the pipeline", "CREATE PIPELINE is not supported in a project")
		case d.Kind == frontend.KindMaterializedView:
			p.claim(d.Object(), file, sqlfile.Position(script.SQL.Text, d.Name().Span))
			local = append(local, statement)
		case d.Object() == "" || d.Temporary || slices.ContainsFunc(d.Path[:len(d.Path)-1], isOtherDatabase):
			local = append(local, statement)
		case p.claim(d.Object(), file, sqlfile.Position(script.SQL.Text, d.Name().Span)):
			p.written, persistent = append(p.written, written{d, file, zone, script}), append(persistent, statement.At())
		}
	}
	if slices.ContainsFunc(local, sqlfile.IsQuery) {
		pipeline := frontend.Parse(meter, frontend.OfFile([]byte(without(script.SQL.Text, persistent)), file))
		p.addPipeline(file, pipeline.Name(), pipeline)
	} else if len(local) > 0 {
		reject(local[0], "move it to the file of the pipeline that requires it", "this statement applies only to its file, which has no INSERT and no materialized view")
	}
}

func isOtherDatabase(qualifier syntax.Name) bool { return !syntax.IsDefaultQualifier(qualifier.Text) }

// without removes statements from a script, but keeps their line breaks, so that the other statements stay in their lines.
func without(text string, statements []syntax.Span) string {
	slices.SortFunc(statements, func(a, b syntax.Span) int { return a.From - b.From })
	var out strings.Builder
	copied := 0
	for _, s := range statements {
		out.WriteString(text[copied:s.From] + strings.Repeat("\n", strings.Count(text[s.From:s.To], "\n")))
		if copied = s.To; strings.HasPrefix(text[copied:], ";") {
			copied++
		}
	}
	return out.String() + text[copied:]
}

// maxLikeDepth limits a chain of LIKE clauses, which could be a cycle.
const maxLikeDepth = 16

// like returns the function that resolves a LIKE clause among the project's tables.
func (p *Project) like(depth int) func(syntax.Name) (*syntax.CreateTable, error) {
	return func(name syntax.Name) (*syntax.CreateTable, error) {
		at := slices.IndexFunc(p.written, func(w written) bool { return w.Kind == frontend.KindTable && w.Name().Text == name.Text })
		if at < 0 || depth > maxLikeDepth {
			return nil, &syntax.Error{Span: name.Span, Message: "LIKE requires a table of the project that does not depend on this one, but names " + name.Text}
		}
		t := p.written[at].Statement.(*syntax.CreateTable)
		if t.Like == nil {
			return t, nil
		}
		template, err := p.like(depth + 1)(syntax.Name{Span: name.Span, Text: t.Like[len(t.Like)-1].Text})
		if err != nil {
			return nil, err
		}
		return sqlfile.Merged(t, template), nil
	}
}
