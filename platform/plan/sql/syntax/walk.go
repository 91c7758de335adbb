package syntax

// Role is the meaning of a name at its position.
type Role uint8

// The roles of names.
const (
	ColumnName  Role = iota // a reference to a column or a field
	Qualifier               // a dot follows
	Relation                // a reference to a table or a window
	ColumnAlias             // defines a column
	TableAlias              // defines a table or a window
)

// Visitor walks the queries of a syntax tree, parents before children. Each function can be nil. Expr and Table can replace
// their node, and return whether to visit the children of the result. The children of a shared expression are visited once.
type Visitor struct {
	Query  func(q *Query)
	Select func(s *Select)
	Expr   func(e *Expr) bool
	Table  func(t *Table) bool
	// Name receives all names except those of functions. The qualifier is nil unless the name follows a dot.
	Name func(name, qualifier *Name, role Role)

	seen map[Expr]bool
}

// Walk visits a statement, a query, its body, a table or an expression. The node itself cannot be replaced.
func (v Visitor) Walk(n Node) {
	v.seen = map[Expr]bool{}
	v.node(n)
}

func (v *Visitor) node(n Node) {
	switch n := n.(type) {
	case *Show:
		v.query(n.Query)
	case *Insert:
		v.path(n.Into, Relation)
		v.query(n.Query)
	case *Explain:
		v.node(n.What)
	case *Query:
		v.query(n)
	case *Nested:
		v.query(n.Query)
	case *SetOperation:
		v.node(n.Left)
		v.node(n.Right)
	case *Values:
		for _, row := range n.Rows {
			v.exprs(row)
		}
	case *Select:
		v.selection(n)
	case Table:
		v.table(&n)
	case Expr:
		v.expr(&n)
	}
}

func (v *Visitor) query(q *Query) {
	if q == nil {
		return
	}
	if v.Query != nil {
		v.Query(q)
	}
	for i := range q.With {
		t := &q.With[i]
		v.name(&t.Name, TableAlias)
		v.names(t.Columns, ColumnAlias)
		if t.Key != nil {
			v.names(t.Key.Columns, ColumnName)
			v.name(&t.Key.Extreme, ColumnName)
		}
		v.query(t.Query)
	}
	v.node(q.Body)
	v.order(q.Order)
	v.expr(&q.Limit)
	v.expr(&q.Skip)
}

func (v *Visitor) selection(s *Select) {
	if v.Select != nil {
		v.Select(s)
	}
	v.exprs(s.DistinctOn)
	v.items(s.Items, ColumnAlias)
	v.table(&s.From)
	v.expr(&s.Where)
	v.exprs(s.Group)
	v.expr(&s.Having)
	v.expr(&s.Qualify)
	for i := range s.Windows {
		v.name(&s.Windows[i].Name, TableAlias)
		v.over(&s.Windows[i].Over)
	}
}

func (v *Visitor) table(t *Table) {
	if *t == nil || v.Table != nil && !v.Table(t) {
		return
	}
	switch t := (*t).(type) {
	case *TableName:
		v.path(t.Parts, Relation)
		v.expr(&t.AsOf)
		v.aliases(&t.relation)
	case *TableQuery:
		v.query(t.Query)
		v.aliases(&t.relation)
	case *TableCall:
		for i := range t.Args {
			a := &t.Args[i]
			v.table(&a.Table)
			v.exprs(a.Partition)
			v.exprs(a.Order)
			v.names(a.Descriptor, ColumnName)
			v.expr(&a.Value)
		}
		v.aliases(&t.relation)
	case *Join:
		v.table(&t.Left)
		v.table(&t.Right)
		v.expr(&t.On)
		v.names(t.Using, ColumnName)
	case *Match:
		v.table(&t.Of)
		v.exprs(t.Partition)
		v.order(t.Order)
		v.items(t.Measures, ColumnName)
		if t.Skip != nil {
			v.name(&t.Skip.Variable, Relation)
		}
		v.pattern(t.Pattern)
		v.name(t.Absent, Relation)
		v.expr(&t.Within)
		for i := range t.Define {
			v.name(&t.Define[i].Name, Relation)
			v.expr(&t.Define[i].Condition)
		}
		v.aliases(&t.relation)
	case *Invalid:
		v.expr(new(Expr(t)))
	}
}

func (v *Visitor) expr(e *Expr) {
	if *e == nil || v.Expr != nil && !v.Expr(e) {
		return
	}
	if _, leaf := (*e).(*Literal); leaf || v.seen[*e] {
		return
	}
	v.seen[*e] = true
	switch e := (*e).(type) {
	case *Column:
		v.path(e.Parts, ColumnName)
	case *Star:
		v.path(e.Table, Qualifier)
	case *Call:
		v.exprs(e.Args)
		v.order(e.Order)
		v.expr(&e.Filter)
		v.over(e.Over)
	case *Case:
		v.expr(&e.Operand)
		for i := range e.Whens {
			v.expr(&e.Whens[i].If)
			v.expr(&e.Whens[i].Then)
		}
		v.expr(&e.Else)
	case *Cast:
		v.expr(&e.Value)
	case *In:
		v.expr(&e.Value)
		v.exprs(e.List)
		v.query(e.Query)
	case *Subquery:
		v.query(e.Query)
	case *Field:
		v.expr(&e.Of)
		if v.expr(&e.Index); e.Index == nil && v.Name != nil {
			v.Name(&e.Name, &Name{}, ColumnName)
		}
	case *Items:
		v.exprs(e.List)
	case *Invalid:
		v.exprs(e.Parts)
	}
}

func (v *Visitor) exprs(list []Expr) {
	for i := range list {
		v.expr(&list[i])
	}
}

func (v *Visitor) items(items []Item, alias Role) {
	for i := range items {
		v.expr(&items[i].Value)
		v.name(items[i].As, alias)
	}
}

func (v *Visitor) order(order []Order) {
	for i := range order {
		v.expr(&order[i].By)
	}
}

func (v *Visitor) over(w *Over) {
	if w != nil {
		v.name(w.Name, Relation)
		v.exprs(w.Partition)
		v.order(w.Order)
		v.expr(&w.From.By)
		v.expr(&w.To.By)
	}
}

func (v *Visitor) pattern(parts []PatternPart) {
	for i := range parts {
		v.name(&parts[i].Name, Relation)
		for _, choice := range parts[i].Choices {
			v.pattern(choice)
		}
	}
}

func (v *Visitor) aliases(r *relation) {
	v.name(r.As, TableAlias)
	v.names(r.Columns, ColumnAlias)
}

func (v *Visitor) name(n *Name, role Role) {
	if n != nil && n.To > 0 && v.Name != nil {
		v.Name(n, nil, role)
	}
}

func (v *Visitor) names(names []Name, role Role) {
	for i := range names {
		v.name(&names[i], role)
	}
}

// path visits a qualified name whose last part has the given role.
func (v *Visitor) path(parts []Name, last Role) {
	var qualifier *Name
	for i := 0; i < len(parts) && v.Name != nil; i++ {
		role := Qualifier
		if i == len(parts)-1 {
			role = last
		}
		v.Name(&parts[i], qualifier, role)
		qualifier = &parts[i]
	}
}
