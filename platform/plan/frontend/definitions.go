package frontend

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// The kinds of definitions, which are their lowercase keywords.
const (
	KindTable            = "table"
	KindView             = "view"
	KindFunction         = "function"
	KindModel            = "model"
	KindCatalog          = "catalog"
	KindMaterializedView = "materialized view"
	KindPipeline         = "pipeline"
	KindIndex            = "index"
)

// Definition describes a statement that creates, alters or drops an object.
type Definition struct {
	Statement syntax.Statement // without the keyword PERSISTENT, and without a final CASCADE
	Verb      string           // CREATE, ALTER, DROP or INSERT
	Kind      string           // empty if the statement is not a definition
	Path      []syntax.Name    // of the object, or of the table of an INSERT
	NewName   *syntax.Name     // of RENAME TO; nil for other statements

	Replace, Force, Cascade bool
	Conditional             bool // IF EXISTS or IF NOT EXISTS
	Temporary               bool
	// Explicit is set if the statement has no meaning that is local to a session.
	Explicit bool
}

// Name returns the unqualified name.
func (d *Definition) Name() syntax.Name { return d.Path[len(d.Path)-1] }

// Deploys reports whether the statement creates or replaces a pipeline.
func (d *Definition) Deploys() bool {
	return d.Verb != "DROP" && !d.Temporary && (d.Kind == KindMaterializedView || d.Kind == KindPipeline)
}

// RenamesAnyRelation reports whether the statement is ALTER TABLE … RENAME TO. As in PostgreSQL, it also applies to a view, a
// materialized view or an index.
func (d *Definition) RenamesAnyRelation() bool { return d.Kind == KindTable && d.NewName != nil }

// Local reports whether the statement only affects the later statements of its script.
func (d *Definition) Local() bool {
	_, setting := d.Statement.(*syntax.Set)
	return setting || d.Temporary
}

// DefinitionOf describes a statement.
func DefinitionOf(s syntax.Statement) *Definition {
	d := &Definition{Statement: s, Verb: "CREATE"}
	switch s := s.(type) {
	case *syntax.Persistent:
		d = DefinitionOf(s.Statement)
		d.Explicit = true
	case *syntax.Cascading:
		d = DefinitionOf(s.Statement)
		d.Cascade = true
	case *syntax.CreateTable:
		if s.Query == nil {
			d.Kind, d.Path, d.Replace, d.Conditional, d.Temporary = KindTable, s.Name, s.Replace, s.IfMissing, s.Temporary
		}
	case *syntax.CreateView:
		d.Kind, d.Path, d.Replace, d.Conditional, d.Temporary = KindView, s.Name, s.Replace, s.IfMissing, s.Temporary
		if d.Cascade = s.Cascade; s.Materialized {
			d.Kind, d.Force, d.Explicit = KindMaterializedView, s.Force, s.Force || s.Cascade
		}
	case *syntax.CreateFunction:
		d.Kind, d.Path, d.Replace, d.Conditional, d.Temporary = KindFunction, []syntax.Name{s.Name}, s.Replace, s.IfMissing, s.Temporary
	case *syntax.CreateModel:
		d.Kind, d.Path, d.Replace, d.Conditional, d.Temporary = KindModel, []syntax.Name{s.Name}, s.Replace, s.IfMissing, s.Temporary
	case *syntax.Catalog:
		d.Kind, d.Path, d.Replace, d.Conditional, d.Temporary = KindCatalog, []syntax.Name{s.Name}, s.Replace, s.IfMissing, s.Temporary
	case *syntax.CreatePipeline:
		d.Force, d.Cascade = s.Force, s.Cascade
		d.Kind, d.Path, d.Replace, d.Conditional, d.Explicit = KindPipeline, []syntax.Name{s.Name}, s.Replace, s.IfMissing, true
	case *syntax.CreateIndex:
		d.Kind, d.Path, d.Conditional, d.Explicit = KindIndex, []syntax.Name{s.Name}, s.IfMissing, true
	case *syntax.Insert:
		if !insertsValues(s) {
			d.Verb, d.Kind, d.Path, d.Explicit = "INSERT", KindPipeline, s.Into, true
		}
	case *syntax.Alter:
		if d.Verb, d.Kind, d.Path, d.Conditional = "ALTER", KindTable, s.Name, s.IfPresent; s.View {
			d.Kind = KindView
		}
		if s.Materialized {
			d.Kind, d.Explicit = KindMaterializedView, true
		}
		if rename, ok := s.Change.(*syntax.Rename); ok && rename.Column == nil {
			d.NewName = &rename.To
		}
	case *syntax.RenameIndex:
		d.Verb, d.Kind, d.Path, d.NewName, d.Conditional, d.Explicit = "ALTER", KindIndex, s.Name, &s.To, s.IfPresent, true
	case *syntax.Drop:
		d.Verb, d.Kind, d.Path, d.Conditional, d.Temporary, d.Cascade = "DROP", strings.ToLower(s.What), s.Name, s.IfPresent, s.Temporary, s.Cascade
		d.Explicit = d.Kind != KindTable && d.Kind != KindView && d.Kind != KindFunction
	}
	return d
}

// Definitions returns the statements of a script that only changes persistent objects, and nil for any other script. A script
// that deploys a pipeline can also contain settings and temporary objects.
func (s *Script) Definitions() (out []*Definition) {
	statements := s.SQL.Statements
	for i, statement := range statements {
		d := DefinitionOf(statement)
		hoisted := i > 0 && statement.At().From < statements[i-1].At().To // a stored script with DECLARE
		if out = append(out, d); d.Kind == "" && !d.Local() || hoisted {
			return nil
		}
	}
	if len(s.SQL.Errors) > 0 || slices.ContainsFunc(out, (*Definition).Local) && !slices.ContainsFunc(out, (*Definition).Deploys) {
		return nil
	}
	return out
}

// DefinesInSession reports whether a script changes persistent objects if it is entered in an interactive session, after the
// local statements in before. A script that alters or drops an object of the session never does.
func (s *Script) DefinesInSession(before *Script) bool {
	local := localTablesAfter(before.SQL.Statements)
	if slices.ContainsFunc(s.SQL.Statements, func(statement syntax.Statement) bool { return local.has(changed(statement)) }) {
		return false
	}
	return s.OnlyCatalogDDL(before) || slices.ContainsFunc(s.Definitions(), func(d *Definition) bool { return d.Explicit || d.Cascade })
}
