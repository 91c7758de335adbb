package query

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/expr"
)

// from binds a FROM clause.
func (b *Binder) from(t syntax.Table, outer *scope) (*Relation, *scope) {
	switch t := t.(type) {
	case nil:
		one := &Relation{Columns: []Column{{ID: b.id("row"), Type: boolean}}, Bounded: true}
		one.Op = &Values{Rows: [][]*expr.Node{{expr.Literal(boolean, expr.Constant{Int: 1})}}}
		return one, &scope{outer: outer}
	case *syntax.TableName:
		if t.AsOf != nil {
			fail(t.AsOf, "use this clause only on the right side of a JOIN", "FOR SYSTEM_TIME AS OF is only supported in a temporal or lookup join")
		}
		return b.tableName(t, outer)
	case *syntax.TableQuery:
		return b.renamed(t, b.query(t.Query, outer), t.As, t.Columns, "", outer)
	case *syntax.TableCall:
		if b.isSeries(t.Name) {
			one, names := b.from(nil, outer)
			return b.series(&syntax.Join{Kind: "CROSS"}, t, one, names, outer)
		}
		if t.Name.Text == "UNNEST" { // without a left input
			one, names := b.from(nil, outer)
			return b.unnest(&syntax.Join{Kind: "CROSS"}, t, one, names, outer)
		}
		return b.renamed(t, b.tableCall(t, outer), t.As, t.Columns, "", outer)
	case *syntax.Match:
		return b.renamed(t, b.match(t, outer), t.As, t.Columns, "", outer)
	case *syntax.Join:
		r, names := b.join(t, outer)
		b.admit(r)
		return r, names
	}
	fail(t, "", "this expression is not supported in FROM")
	return nil, nil
}

// renamed applies an alias and its column names to a table.
func (b *Binder) renamed(at syntax.Node, r *Relation, as *syntax.Name, columns []syntax.Name, name string, outer *scope) (*Relation, *scope) {
	if as != nil {
		name = as.Text
	}
	if len(columns) > 0 {
		seen := r.Visible()
		if len(columns) != len(seen) {
			fail(columns[0], "", "%d column names were specified, but the table has %d columns", len(columns), len(seen))
		}
		copied := *r
		copied.Columns = slices.Clone(r.Columns)
		if _, read := r.Op.(*Scan); read { // a scan keeps its own column names
			values := make([]*expr.Node, len(r.Columns))
			for i := range r.Columns {
				values[i] = r.Columns[i].node()
			}
			copied = *b.calc(r, nil, copied.Columns, values)
		}
		next := 0
		for i := range copied.Columns {
			if copied.Columns[i].Name != "" {
				copied.Columns[i].Name = columns[next].Text
				next++
			}
		}
		r = &copied
	}
	return r, scopeOf(r, name, outer)
}

// DistinctNames appends a number to each duplicate column name.
func DistinctNames(columns []Column) []Column {
	taken := map[string]bool{}
	for _, c := range columns {
		taken[c.Name] = true
	}
	seen, next := map[string]bool{}, map[string]int{}
	for i, c := range columns {
		for ; seen[columns[i].Name]; next[c.Name]++ {
			if name := c.Name + strconv.Itoa(next[c.Name]); !taken[name] {
				columns[i].Name = name
			}
		}
		seen[columns[i].Name], taken[columns[i].Name] = true, true
	}
	return columns
}

// tableName binds a reference to a WITH table, a view or a catalog table.
func (b *Binder) tableName(t *syntax.TableName, outer *scope) (*Relation, *scope) {
	r := b.withTable(t, outer)
	if r == nil {
		return b.asRecorded(t, b.named(t), outer)
	}
	return b.renamed(t, r, t.As, t.Columns, t.ShortName(), outer)
}

// withTable resolves a WITH table. It returns nil if none has the name.
func (b *Binder) withTable(t *syntax.TableName, outer *scope) *Relation {
	for _, c := range slices.Backward(b.common) {
		switch {
		case len(t.Parts) > 1 || c.name != t.ShortName():
		case len(t.Options) > 0:
			fail(t, "put the hint after the name of a table in the WITH query", "an OPTIONS hint cannot be applied to a WITH query")
		case c.recursion != nil:
			return b.previousIteration(t.Parts[0], c.recursion)
		default:
			return b.commonTable(&c, outer)
		}
	}
	return nil
}

// named resolves a view or a catalog table.
func (b *Binder) named(t *syntax.TableName) *Relation {
	name := t.Parts[len(t.Parts)-1]
	if v := b.Views[name.Text]; v != nil && len(t.Options) == 0 {
		if b.within[v] {
			fail(name, "", "view %s references itself", name.Text)
		}
		if b.within == nil {
			b.within = map[*syntax.CreateView]bool{}
		}
		if b.within[v] = true; b.BoundViews != nil {
			b.BoundViews[v] = true
		}
		defer delete(b.within, v)
		defer func(outer *syntax.CreateView) { b.View = outer }(b.View)
		b.View = v
		return b.commonTable(&commonTable{query: &syntax.CommonTable{Name: name, Columns: v.Columns, Query: v.Query}}, nil)
	}
	for _, o := range t.Options {
		if strings.HasPrefix(o.Key, "lookup.") && !b.lookingUp {
			fail(o, "remove the option, or join the table with FOR SYSTEM_TIME AS OF", "option '%s' of the hint has no effect, because this is not a lookup join", o.Key)
		}
	}
	table, err := b.Catalog.Table(name.Text)
	if len(t.Options) > 0 && table != nil && err == nil {
		table, err = b.Catalog.With(name, t.Options)
	}
	if err != nil {
		if refused, ok := errors.AsType[*syntax.Error](err); ok {
			panic(refused)
		}
		fail(name, "", "%v", err)
	}
	if table == nil {
		names := b.Catalog.Names()
		for _, c := range b.common {
			names = append(names, c.name)
		}
		for candidate, v := range b.Views {
			// A view cannot read itself, directly or through another view.
			if at := v.At(); !b.within[v] && (name.From < at.From || name.From >= at.To) {
				names = append(names, candidate)
			}
		}
		fail(name, b.Catalog.UnknownHint(name.Text, names), "unknown table %s", name.Text)
	}
	return b.scan(table)
}

// MaxReads limits how often a statement references views and WITH tables. Each reference is
// expanded, so nested views would otherwise grow exponentially.
const MaxReads = 1000

func (b *Binder) commonTable(c *commonTable, outer *scope) *Relation {
	if b.reads++; b.reads > MaxReads {
		fail(c.query.Name, "store an intermediate result with CREATE MATERIALIZED VIEW", "the query contains more than %d references to views and WITH queries, including nested references", MaxReads)
	}
	b.read[c.query] = true
	before := b.common
	b.common = b.common[:c.visible]
	defer func() { b.common = before }()
	self := &recursion{table: c.query}
	if c.query.Recursive {
		b.common = append(slices.Clip(b.common), commonTable{name: c.query.Name.Text, recursion: self})
	}
	r := b.shared(b.query(c.query.Query, c.scopeAt(outer)), atReference, c.query.Query.At().From)
	if c.query.Key != nil && self.previous == nil {
		fail(c.query.Key, "remove USING KEY", "USING KEY requires that table %s references itself", c.query.Name.Text)
	}
	if len(c.query.Columns) > 0 {
		r, _ = b.renamed(c.query.Name, r, nil, c.query.Columns, "", nil)
	}
	return r
}

// scopeAt returns the outer scope of a WITH query for a reference with the given outer scope. An empty scope stands for each
// subquery between the definition and the reference, whose columns the query cannot see.
func (c *commonTable) scopeAt(reference *scope) *scope {
	if c.outer == nil || c.query.Recursive || reference.depth() < c.outer.depth() {
		return nil
	}
	s := &scope{tables: c.outer.tables, outer: c.outer.outer}
	for range reference.depth() - c.outer.depth() {
		s = &scope{outer: s}
	}
	s.ofCommonTable = true
	return s
}

// scan reads a table and then evaluates its computed columns.
func (b *Binder) scan(t *Table) *Relation {
	r := &Relation{Changes: t.Changes, Bounded: t.Bounded, Op: &Scan{Table: t}}
	computed := false
	ids := map[string]string{}
	for _, f := range t.Columns {
		if f.Value != nil {
			computed = true
			continue
		}
		c := Column{ID: b.id(f.Name), Name: f.Name, Type: f.Type, Time: f.Name == t.Time}
		ids[f.Name] = c.ID
		b.declareCollation(c.ID, f.Collation)
		r.Columns = append(r.Columns, c)
	}
	if !computed {
		return r
	}
	var columns []Column
	var values []*expr.Node
	for _, f := range t.Columns {
		if f.Value == nil {
			c := *r.Find(ids[f.Name])
			columns, values = append(columns, c), append(values, c.node())
			continue
		}
		columns = append(columns, Column{ID: b.id(f.Name), Name: f.Name, Type: f.Type, Time: f.Name == t.Time, ofTable: true})
		b.Options.Meter.Hold(new(expr.Sizes).Of(f.Value).Nodes, scalar.NodeBytes)
		values = append(values, Rename(f.Value, ids))
	}
	out := b.calc(r, nil, columns, values)
	for _, c := range columns {
		delete(b.clockColumns, c.ID) // a column of a table is meant to keep the time at which its row arrived
	}
	return out
}

// Rename returns an expression with its columns renamed.
func Rename(n *expr.Node, names map[string]string) *expr.Node {
	copied := *n
	if n.Op == expr.OpColumn {
		if to, ok := names[n.Name]; ok {
			copied.Name = to
		}
		return &copied
	}
	copied.Args = nil
	for _, a := range n.Args {
		copied.Args = append(copied.Args, Rename(a, names))
	}
	return &copied
}

func (b *Binder) tableCall(t *syntax.TableCall, outer *scope) *Relation {
	if f := b.Functions[t.Name.Text]; f != nil {
		return b.apply(t, f, outer)
	}
	if t.Name.Text == "STATE" {
		return b.state(t)
	}
	if t.Name.Text == "ML_PREDICT" {
		return b.predict(t, outer)
	}
	if t.Name.Text == "TO_CHANGELOG" {
		return b.toChangelog(t, outer)
	}
	if t.Name.Text == "FROM_CHANGELOG" {
		return b.fromChangelog(t, outer)
	}
	form := windowKinds[t.Name.Text]
	if form == "" {
		known := []string{"TUMBLE", "HOP", "CUMULATE", "SESSION"}
		for name := range b.Functions {
			known = append(known, name)
		}
		fail(t.Name, orElse(nearest.Suggest(t.Name.Text, known), "declare a function from a module with CREATE FUNCTION"), "unknown function %s: expected a table function", t.Name.Text)
	}
	args := b.orderArguments(t, windowParameters[t.Name.Text]...)
	if len(args) < 3 || args[0] == nil || args[0].Table == nil || args[1] == nil || len(args[1].Descriptor) != 1 {
		fail(t, "use "+form, "%s requires a table, a time column and interval arguments", t.Name.Text)
	}
	r, s := b.from(args[0].Table, outer)
	return b.windowed(t, r, s, args, form)
}

// apply binds a call of a table UDF.
func (b *Binder) apply(t *syntax.TableCall, f *Function, outer *scope) *Relation {
	if f.Value != nil {
		fail(t.Name, "call the function in an expression, as in SELECT "+f.Name+"(…)", "%s is a scalar function, not a table function", f.Name)
	}
	op := &Apply{Function: f, Site: t.Name.From + 1}
	out := &Relation{Bounded: true, Op: op}
	for i := range t.Args {
		a := &t.Args[i]
		switch {
		case a.Table == nil:
			fail(a, "write "+f.Name+"(TABLE t), and pass other parameters as columns or in its configuration", "the arguments of %s must be tables", f.Name)
		case len(a.Partition) > 0:
			fail(a.Partition[0], "remove PARTITION BY", "function %s declares its own partitioning key", f.Name)
		}
		in, _ := b.from(a.Table, outer)
		if in.Changes {
			fail(a, "call the function before the aggregation or join", "%s requires an append-only input, but this input contains retractions", f.Name)
		}
		name := ""
		if a.Name != nil {
			name = a.Name.Text
		}
		seen := map[string]bool{}
		for _, c := range in.Visible() {
			if seen[c.Name] {
				fail(a, "use AS to rename one of the columns", "column name %s appears more than once, but %s looks up columns by name", c.Name, f.Name)
			}
			seen[c.Name] = true
		}
		op.In, op.Names = append(op.In, in), append(op.Names, name)
		out.Bounded = out.Bounded && in.Bounded
	}
	if len(op.In) == 0 {
		fail(t, "write "+f.Name+"(TABLE t)", "%s requires at least one table argument", f.Name)
	}
	for _, c := range f.Columns {
		out.Columns = append(out.Columns, Column{ID: b.id(c.Name), Name: c.Name, Type: c.Type, Time: c.Name == f.Time})
	}
	return out
}

func orElse(s, otherwise string) string {
	if s == "" {
		return otherwise
	}
	return s
}

// orderArguments moves named arguments to their positions. An omitted argument is nil.
func (b *Binder) orderArguments(t *syntax.TableCall, names ...string) []*syntax.TableArgument {
	var out []*syntax.TableArgument
	for i := range t.Args {
		a, at := &t.Args[i], i
		if a.Name != nil {
			if at = parameterIndex(t.Name.Text, names, strings.ToLower(a.Name.Text)); at < 0 {
				fail(a, "the arguments are "+strings.Join(names, ", "), "%s has no argument named %s", t.Name.Text, a.Name.Text)
			}
		}
		for len(out) <= at {
			out = append(out, nil)
		}
		if out[at] != nil {
			fail(a, "", "argument %s of %s is specified more than once", names[at], t.Name.Text)
		}
		out[at] = a
	}
	return out
}
