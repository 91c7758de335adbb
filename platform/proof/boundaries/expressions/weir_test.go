package expressions

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"slices"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/sql/scalar"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// scope resolves the columns of a table, or replaces them by the values of one row.
type scope struct {
	*table
	constants model.Row
	functions func(name string) *scalar.Function
}

func (s scope) Column(parts []syntax.Name) (*expr.Node, *syntax.Error) {
	i := s.index(parts[0].Text)
	if i < 0 || len(parts) > 1 {
		return nil, &syntax.Error{Span: parts[0].Span, Message: "unknown column"}
	}
	t, err := sqltype.FromColumn(s.columnType(i))
	if err != nil {
		return nil, &syntax.Error{Span: parts[0].Span, Message: err.Error()}
	}
	if s.constants != nil && !sample.IsNested(s.columns[i].typ) {
		if c, ok := constant(s.columns[i].typ, s.constants[i]); ok {
			return expr.Literal(t, c), nil
		}
	}
	return expr.Column(s.columns[i].name, t), nil
}

// constant returns a scalar as a constant, unless SQL has no literal for it.
func constant(t model.Type, v model.Value) (c expr.Constant, ok bool) {
	switch v := v.(type) {
	case bool:
		c.Int = map[bool]int64{true: 1}[v]
	case int64:
		c.Int = v
	case float64:
		return expr.Constant{Real: v}, v-v == 0 && model.Text(v) != "-0"
	case *big.Rat:
		n := sample.Unscaled(t, v)
		c.Wide.Hi = new(big.Int).Rsh(n, 64).Int64()
		c.Wide.Lo = n.Sub(n, new(big.Int).Lsh(big.NewInt(c.Wide.Hi), 64)).Uint64()
	case string:
		c.Text = v
	case model.Binary:
		c.Text = string(v)
	}
	return c, v != nil
}

// bind returns an expression as a worker reads it from a job graph.
func (s scope) bind(sql string) (*expr.Node, error) {
	parsed, problem := syntax.ParseExpr(sql)
	if problem != nil {
		return nil, errors.New(problem.Message)
	}
	bound, problem := (&scalar.Binder{Scope: s, Zone: "UTC", Functions: s.functions}).Bind(parsed)
	if problem != nil {
		return nil, errors.New(problem.Message)
	}
	stored, err := json.Marshal(bound)
	if err != nil {
		return nil, err
	}
	n := new(expr.Node)
	return n, json.Unmarshal(stored, n)
}

func (tb *table) columnType(i int) schema.Type {
	return sample.ColumnType(tb.columns[i].typ, !tb.notNull)
}

func (tb *table) batch(rows []model.Row) (*schema.Schema, *batch.Batch) {
	var fields []schema.Field
	for i, c := range tb.columns {
		fields = append(fields, schema.Field{Name: c.name, Type: tb.columnType(i)})
	}
	s := schema.Must(schema.New(fields...))
	return s, sample.Batch(s, sample.Changes(batch.Insert, rows))
}

// evaluate returns the value of an expression for each row. The value of a row that fails is an error.
func (tb *table) evaluate(n *expr.Node, rows []model.Row) ([]model.Value, error) {
	s, b := tb.batch(rows)
	defer b.Release()
	p := expr.NewProgram(s)
	root, err := p.Add(n)
	result, typeErr := n.Type.Null().Columns()
	if err != nil || typeErr != nil {
		return nil, errors.Join(err, typeErr)
	}
	p.Load(b, 0)
	vector, values, selection := p.Value(root), make([]model.Value, len(rows)), []int32{}
	for _, failed := range p.Failed() {
		values[failed.Row] = errors.New(failed.Text)
	}
	for i, v := range values {
		if v == nil {
			selection = append(selection, int32(i))
		}
	}
	column := vector.Column(&result, len(rows), selection, b)
	for _, i := range selection {
		values[i] = sample.ValueAt(&column, int(i))
	}
	return values, nil
}

// describe returns the values of the columns that an expression uses.
func (tb *table) describe(sql string, row model.Row) (text string) {
	for i, c := range tb.columns {
		if !slices.Contains(words(sql), c.name) {
			continue
		}
		value := model.Text(row[i])
		if row[i] != nil && c.typ.Is(model.Decimal, model.Date, model.Timestamp) {
			value = fmt.Sprintf("%s %s", c.typ, sample.Text(c.typ, row[i]))
		}
		text += fmt.Sprintf(" %s=%.70s", c.name, value)
	}
	return text
}

var word = regexp.MustCompile(`'[^']*'|\w+`)

func words(sql string) []string { return word.FindAllString(sql, -1) }
