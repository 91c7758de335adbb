package query

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Relation is a topic, a persistent table or view, or a materialized view. Callers must not change its slices.
type Relation struct {
	Name string
	Kind string // such as sqlfile.KindTable
	// Key is the declared primary key of a table, or the key of a materialized view.
	Key []string
	// Indexes are those of a materialized view.
	Indexes []view.Index

	columns   []view.Column // of a materialized view
	statement string        // of a table
	load      func(name string) []*weirv1.QueryColumn
}

// Columns is like Service.Columns, but much faster. It returns nil if the columns are unknown. Callers must not change them.
// The relations of one list are not safe for concurrent use.
func (r *Relation) Columns() []*weirv1.QueryColumn {
	if declared := r.declaredColumns(); declared != nil || r.load == nil {
		return declared
	}
	return r.load(r.Name)
}

// declaredColumns returns nil unless the relation is a materialized view, or a table that declares the types of all columns.
func (r *Relation) declaredColumns() (out []*weirv1.QueryColumn) {
	for _, c := range r.columns {
		out = append(out, &weirv1.QueryColumn{Name: c.Name, Type: c.Type.Plain()})
	}
	if r.Kind != sqlfile.KindTable {
		return out
	}
	declared := parseTable(r.statement).Columns
	computed := func(c syntax.ColumnDefinition) bool { return c.Value != nil }
	physical := func(c syntax.ColumnDefinition) bool { return c.Metadata == "" }
	if slices.ContainsFunc(declared, computed) || !slices.ContainsFunc(declared, physical) {
		return nil
	}
	for _, c := range declared {
		kind, err := scalar.Type(c.Type)
		if err != nil {
			return nil
		}
		out = append(out, &weirv1.QueryColumn{Name: c.Name.Text, Type: kind.Plain()})
	}
	return out
}

// Relations describes the objects that Tables lists, in the same order. If objects share a name, it describes the one that
// a query reads.
func (s *Service) Relations(ctx context.Context, namespace string) []Relation {
	t, byName := s.tables(ctx, namespace), map[string]Relation{}
	t.definitions = t.pipelines.Catalog()
	planned := s.plannedColumns(t)
	inferred := func(topic string) []*weirv1.QueryColumn {
		columns, _ := s.Columns(ctx, namespace, topic) // they are unknown then
		return columns
	}
	for _, name := range t.TopicNames() {
		byName[name] = Relation{Name: name, Kind: sqlfile.KindTopic, load: inferred}
	}
	for _, v := range t.list() {
		byName[v.Name] = Relation{Name: v.Name, Kind: sqlfile.KindMaterializedView, Key: viewKey(&v), Indexes: v.Indexes, columns: v.Columns}
	}
	for _, d := range t.pipelines.Tables(t.namespace) {
		if d.View {
			byName[d.Name] = Relation{Name: d.Name, Kind: sqlfile.KindView, load: planned}
		} else {
			byName[d.Name] = Relation{Name: d.Name, Kind: sqlfile.KindTable, Key: s.keys.of(d.Statement), statement: d.Statement, load: planned}
		}
	}
	return slices.SortedFunc(maps.Values(byName), func(a, b Relation) int { return strings.Compare(a.Name, b.Name) })
}

// viewKey returns the key of a view, or nil unless queries can read all of its columns.
func viewKey(v *pipelines.View) []string {
	hidden := func(name string) bool {
		return !slices.ContainsFunc(v.Columns, func(c view.Column) bool { return c.Name == name })
	}
	if v.Counted || slices.ContainsFunc(v.Key, hidden) {
		return nil
	}
	return v.Key
}

// maxDeclaredKeys limits the entries of declaredKeys.
const maxDeclaredKeys = 1 << 16

// declaredKeys caches the primary keys of CREATE TABLE statements, because clients list all tables for most catalog queries.
type declaredKeys struct {
	mu       sync.Mutex
	byDigest map[[sha256.Size]byte][]string
}

// of returns the primary key that a stored statement declares.
func (k *declaredKeys) of(statement string) []string {
	digest := sha256.Sum256([]byte(statement))
	k.mu.Lock()
	defer k.mu.Unlock()
	key, ok := k.byDigest[digest]
	if ok {
		return key
	}
	for _, name := range parseTable(statement).Key {
		key = append(key, strings.Clone(name.Text)) // does not retain the statement
	}
	if k.byDigest == nil || len(k.byDigest) >= maxDeclaredKeys {
		k.byDigest = map[[sha256.Size]byte][]string{}
	}
	k.byDigest[digest] = key
	return key
}

// parseTable parses a stored CREATE TABLE statement. The result is empty if the statement is invalid.
func parseTable(statement string) *syntax.CreateTable {
	for _, s := range frontend.ParseSQL(nil, statement).SQL.Statements {
		if table, ok := s.(*syntax.CreateTable); ok {
			return table
		}
	}
	return &syntax.CreateTable{}
}

// ViewQueries returns the queries of the views of one kind, by name. Like SHOW CREATE, it hides literal credentials from a
// read token. A view of a pipeline that is not written in SQL has no query.
func (s *Service) ViewQueries(ctx context.Context, namespace, kind string) (map[string]string, error) {
	t, queries := s.tables(ctx, namespace), map[string]string{}
	definitions := t.pipelines.Tables(t.namespace)
	hides, credentials := auth.From(ctx).Role == catalog.RoleRead, pipelines.Redaction{}
	if hides {
		credentials = pipelines.RedactionOfTables(definitions)
	}
	add := func(script []byte, materialized bool) {
		hidden := credentials
		if hides && materialized {
			hidden = hidden.With(pipelines.RedactionOf(script))
		}
		for _, statement := range frontend.ParseSQL(nil, string(script)).SQL.Statements {
			if v, ok := statement.(*syntax.CreateView); ok && v.Materialized == materialized {
				shown := hidden.Apply(&weirv1.RunQueryResponse{Rows: []string{queryText(v)}})
				queries[v.Name[len(v.Name)-1].Text] = shown.(*weirv1.RunQueryResponse).GetRows()[0]
			}
		}
	}
	if kind == sqlfile.KindView {
		for _, d := range definitions {
			if d.View {
				add([]byte(d.Statement), false)
			}
		}
		return queries, nil
	}
	read := map[string]bool{}
	for _, v := range t.list() {
		if p := v.Pipeline; !read[p.UID] {
			script, err := t.pipelines.StoredText(ctx, p.Current.Graph, p.Current.Spec)
			if err != nil {
				return nil, fmt.Errorf("read the script of pipeline %s: %w", p.Name, err)
			}
			add(script, true)
			read[p.UID] = true
		}
	}
	return queries, nil
}

// queryText returns the query of a view as it was written, without the quotes around one in PostgreSQL's dialect.
func queryText(v *syntax.CreateView) string {
	if source := v.Query.Embedded; source != nil {
		return source.Text[source.Tokens()[0].From:]
	}
	return v.Text
}
