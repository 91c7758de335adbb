package query

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/format/json"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/views"
)

// maxLookupSQLBytes is the length of the longest script that Lookup parses.
const maxLookupSQLBytes = 16 << 10

// Lookup answers a query that only selects columns of a materialized view by key or index, without planning it or starting a job.
// It returns nil if the query turns out to need more, and after any error: the planner then produces the result or the
// message. It therefore accepts only forms that no dialect has to rewrite. A Lookup is not safe for
// concurrent use, and its responses share their columns.
type Lookup func(ctx context.Context, namespace string, parameters []string) *weirv1.RunQueryResponse

const placeholderPrefix = "\x00"

// Placeholder returns the string that stands for a parameter of a Lookup, counted from 0.
func Placeholder(i int) string { return placeholderPrefix + strconv.Itoa(i) }

// lookupFor returns the Lookup of a query, or nil if the query does not have that form. It runs before the query is admitted, so it
// leaves a long script to the planner.
func (s *Service) lookupFor(r *request) Lookup {
	if r.GetFollow() || len(r.GetSql()) > maxLookupSQLBytes {
		return nil
	}
	r.script = frontend.ParseSQL(nil, r.GetSql())
	if sql := r.script.SQL; len(sql.Errors) == 0 && len(sql.Statements) == 1 {
		return s.prepareLookup(sql.Statements[0], false)
	}
	return nil
}

// PrepareParsedLookup returns the Lookup of a statement in PostgreSQL's dialect that has not been rewritten, or nil if the
// statement does not have that form.
func (s *Service) PrepareParsedLookup(p *syntax.Parsed) Lookup {
	if p.Bytes > maxLookupSQLBytes {
		return nil
	}
	return s.prepareLookup(p.Statement, true)
}

func (s *Service) prepareLookup(statement syntax.Statement, postgres bool) Lookup {
	q := lookupOf(statement)
	if q == nil {
		return nil
	}
	return func(ctx context.Context, namespace string, parameters []string) (out *weirv1.RunQueryResponse) {
		if snapshotOf(ctx) != nil { // Views reads only the latest checkpoint
			return nil
		}
		err := s.options.Views.Read(ctx, namespace, q.name, func(v *views.Version) (err error) {
			out, err = s.lookup(ctx, &lookup{lookupQuery: q, view: v, parameters: parameters, postgres: postgres})
			return err
		})
		if err != nil {
			return nil
		}
		return out
	}
}

// lookupQuery is SELECT items FROM name [AS alias] [WHERE condition] [ORDER BY order] [LIMIT limit].
type lookupQuery struct {
	*syntax.Select
	name, alias string
	limit       syntax.Expr // nil if there is none
	order       []syntax.Order

	// The projection, and the definition of the view for which it was last computed.
	projected *pipelines.View
	columns   []*weirv1.QueryColumn
	positions []int
	planner   *indexPlanner

	buffer []byte // reused by readIndex
}

func lookupOf(statement syntax.Statement) *lookupQuery {
	show, ok := statement.(*syntax.Show)
	if !ok || len(show.Query.With) > 0 || show.Query.Skip != nil {
		return nil
	}
	s, ok := show.Query.Body.(*syntax.Select)
	if !ok || s.Where == nil && len(show.Query.Order) == 0 || s.Distinct || s.Grouped || s.Having != nil || s.Qualify != nil || len(s.Windows)+len(s.Lifetimes)+len(s.DistinctOn) > 0 {
		return nil
	}
	from, ok := s.From.(*syntax.TableName)
	if !ok || len(from.Options)+len(from.Columns) > 0 || from.AsOf != nil || len(from.Parts) > 2 || len(from.Parts) == 2 && from.Parts[0].Text != "public" {
		return nil
	}
	q := &lookupQuery{Select: s, name: from.Parts[len(from.Parts)-1].Text, limit: show.Query.Limit, order: show.Query.Order}
	if q.alias = q.name; from.As != nil {
		q.alias = from.As.Text
	}
	return q
}

// lookup binds a lookupQuery to a version of its view.
type lookup struct {
	*lookupQuery
	view       *views.Version
	parameters []string
	// postgres means that a string literal takes the type of the column that it is compared with, and that NULL is the
	// greatest value.
	postgres bool

	maxRows int64
	clock   int64 // by which rows expire
	encoder *json.Encoder
}

// lookup returns errNoLookup if the query requires the planner.
func (s *Service) lookup(ctx context.Context, l *lookup) (*weirv1.RunQueryResponse, error) {
	v, now := l.view, s.now()
	if l.projected != &v.View {
		l.columns, l.positions = l.projection()
		l.projected, l.planner = &v.View, newIndexPlanner(v.Input)
	}
	l.maxRows, l.clock, l.encoder = math.MaxInt64, v.Clock(now.UnixMicro()), v.Encoder()
	if l.limit != nil {
		l.maxRows = cmp.Or(l.constant(l.limit, sqltype.BigInt), &expr.Constant{}).Int
	}
	if v.Empty || l.columns == nil || l.maxRows < 1 {
		return nil, errNoLookup
	}
	if !s.nonFinite {
		l.encoder = json.NewEncoder(v.Input)
	}
	out := &weirv1.RunQueryResponse{Columns: l.columns, Notes: append([]string{checkpointNote(&v.View, &v.Checkpoint, now)}, s.staleNotes(ctx, &v.View)...)}
	if r := s.options.Views.Incomplete(ctx, &v.View); r != nil {
		out.Incomplete = append(out.Incomplete, r)
	}
	if !v.Counted && len(l.order) == 0 {
		if keys, exact := keysIn(v.KeySchema, v.Key, l.condition(l.Where, false)); exact && len(keys) <= views.MaxKeys {
			// A key is unique in its collation, so only a key that is not found can be stored with another spelling.
			err := l.readKeys(ctx, keys, out)
			if err != nil || int64(len(out.Rows)) == min(int64(len(keys)), l.maxRows) || !slices.ContainsFunc(v.Key, l.hasCollation) {
				return out, err
			}
			out.Rows = nil
		}
	}
	return out, l.readIndex(ctx, l.condition(l.Where, true), out)
}

func (l *lookup) hasCollation(column string) bool {
	name, _ := sqlfile.LiteralCollation(l.view.NativeTypes[column])
	return name != ""
}

// readKeys adds the rows of some keys to a response.
func (l *lookup) readKeys(ctx context.Context, keys [][]byte, out *weirv1.RunQueryResponse) error {
	row, size := make([]byte, 0, 128), 0
	for _, by := range keys {
		value, err := l.view.Get(ctx, by, l.clock)
		if err != nil {
			return err
		}
		if value == nil {
			continue
		}
		err = l.view.WithColumns(by, value, func(decoded []frame.Column) { row = l.appendRow(row[:0], decoded) })
		if size += len(row); err != nil || size > views.MaxLookupBytes {
			return cmp.Or(err, errNoLookup)
		}
		if out.Rows = append(out.Rows, string(row)); int64(len(out.Rows)) == l.maxRows {
			break
		}
	}
	return nil
}

// appendRow appends the selected columns as a JSON array.
func (l *lookup) appendRow(dst []byte, decoded []frame.Column) []byte {
	dst = append(dst, '[')
	for _, position := range l.positions {
		dst = append(l.encoder.AppendValue(dst, decoded, position, 0), ',')
	}
	dst[len(dst)-1] = ']'
	return dst
}

// projection returns the result's columns and their positions in the view's input, or nil if an item is not a column.
func (l *lookup) projection() (columns []*weirv1.QueryColumn, positions []int) {
	add := func(c *view.Column, name string) {
		columns, positions = append(columns, &weirv1.QueryColumn{Name: name, Type: c.Type.Plain()}), append(positions, l.view.Input.Index(c.Name))
	}
	for _, item := range l.Items {
		if star, ok := item.Value.(*syntax.Star); ok && l.qualifies(star.Table) {
			for i := range l.view.Columns {
				add(&l.view.Columns[i], l.view.Columns[i].Name)
			}
			continue
		}
		switch c := l.column(item.Value); {
		case c == nil:
			return nil, nil
		case item.As != nil:
			add(c, item.As.Text)
		default:
			add(c, c.Name)
		}
	}
	for i, c := range columns { // the planner renames duplicates
		if positions[i] < 0 || slices.ContainsFunc(columns[:i], func(o *weirv1.QueryColumn) bool { return o.GetName() == c.GetName() }) {
			return nil, nil
		}
	}
	return columns, positions
}

func (l *lookup) qualifies(table []syntax.Name) bool {
	return len(table) == 0 || len(table) == 1 && table[0].Text == l.alias
}

// column returns the column of the view that an expression names, or nil.
func (l *lookup) column(e syntax.Expr) *view.Column {
	c, ok := e.(*syntax.Column)
	if !ok || !l.qualifies(c.Parts[:len(c.Parts)-1]) {
		return nil
	}
	if i := slices.IndexFunc(l.view.Columns, func(o view.Column) bool { return o.Name == c.Parts[len(c.Parts)-1].Text }); i >= 0 {
		return &l.view.Columns[i]
	}
	return nil
}

// condition converts comparisons of columns with literals, combined by AND, OR and IN. Any other part becomes nil.
// If collates is set, it compares the collation keys of the columns that have them; see keyColumn.
func (l *lookup) condition(e syntax.Expr, collates bool) *expr.Node {
	switch e := e.(type) {
	case *syntax.In:
		if e.Not || e.Query != nil {
			return nil
		}
		out := &expr.Node{Op: expr.OpCall, Name: "OR"}
		for _, item := range e.List {
			out.Args = append(out.Args, l.comparison("=", collates, e.Value, item))
		}
		return out
	case *syntax.Call:
		_, inequality := inequalities[e.Name.Text]
		switch {
		case !e.Operator || len(e.Args) != 2:
		case e.Name.Text == "AND" || e.Name.Text == "OR":
			return &expr.Node{Op: expr.OpCall, Name: e.Name.Text, Args: []*expr.Node{l.condition(e.Args[0], collates), l.condition(e.Args[1], collates)}}
		case e.Name.Text == "=" || inequality:
			return l.comparison(e.Name.Text, collates, e.Args[0], e.Args[1])
		}
	}
	return nil
}

// castBits are the types to which drivers cast parameters, with the widths of the integers.
var castBits = map[string]int{"SMALLINT": 16, "INT": 32, "INTEGER": 32, "BIGINT": 64, "STRING": 0}

// comparison converts the comparison of a column with a literal, in either order.
func (l *lookup) comparison(name string, collates bool, operands ...syntax.Expr) *expr.Node {
	for i, operand := range operands {
		c := l.column(operand)
		if c == nil {
			continue
		}
		native := l.view.NativeTypes[c.Name]
		collation, supported := sqlfile.LiteralCollation(native)
		if !supported || name != "=" && !sqlfile.SortsByBytes(native) {
			return nil
		}
		if value := l.constant(operands[1-i], c.Type.Kind); value != nil && sqlfile.IsPrintedLiteral(native, value.Text) {
			args := make([]*expr.Node, 2)
			args[i], args[1-i] = expr.Column(c.Name, c.Type), expr.Literal(c.Type, *value)
			if collates && collation != "" {
				args[i].Name, args[1-i] = keyColumn(c.Name, collation), expr.Collate(expr.CollationKey, args[1-i], collation)
			}
			return &expr.Node{Op: expr.OpCall, Name: name, Args: args}
		}
	}
	return nil
}

// constant returns the value of a literal or placeholder, which can have a cast, as an integer or a string. It returns nil
// for anything else.
func (l *lookup) constant(e syntax.Expr, kind sqltype.Kind) *expr.Constant {
	bits, cast := 0, false
	for c, ok := e.(*syntax.Cast); ok; c, ok = e.(*syntax.Cast) {
		inner, known := castBits[c.Type.Name]
		if !known || len(c.Type.Precision) > 0 || cast && inner != bits {
			return nil
		}
		e, bits, cast = c.Value, inner, true
	}
	literal, ok := e.(*syntax.Literal)
	if !ok {
		return nil
	}
	text, isString := literal.Text, literal.Kind == "TEXT"
	if number, ok := strings.CutPrefix(text, placeholderPrefix); ok && isString {
		i, err := strconv.Atoi(number)
		if err != nil || i < 0 || i >= len(l.parameters) {
			return nil
		}
		text = l.parameters[i]
	}
	if kind == sqltype.Varchar && isString && bits == 0 {
		return &expr.Constant{Text: text}
	}
	numeric := literal.Kind == "NUMBER" || isString && (cast || l.postgres)
	n, err := strconv.ParseInt(text, 10, cmp.Or(bits, 64))
	if !kind.Integer() || !numeric || cast && bits == 0 || err != nil || strconv.FormatInt(n, 10) != text {
		return nil
	}
	return &expr.Constant{Int: n}
}
