package query

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// The names and the symbols of the row kinds, in the order of batch.Kind.
var (
	rowKindNames   = []string{"INSERT", "UPDATE_BEFORE", "UPDATE_AFTER", "DELETE"}
	rowKindSymbols = []string{"+I", "-U", "+U", "-D"}
)

// conversion contains the arguments of TO_CHANGELOG or FROM_CHANGELOG.
type conversion struct {
	in           *Relation
	keys, others []Column // the visible columns that are in PARTITION BY, and the rest
	op           syntax.Name
	mapping      []syntax.Option // with one entry for each element of a comma-separated key
	option       *expr.Node      // the constant last argument, or nil
}

func (b *Binder) conversion(t *syntax.TableCall, outer *scope, option string) *conversion {
	name, parameters := t.Name.Text, []string{"input", "op", "op_mapping", option}
	args := b.orderArguments(t, parameters...)
	if len(args) == 0 || len(args) > len(parameters) || args[0] == nil || args[0].Table == nil {
		fail(t, "the arguments are "+strings.Join(parameters, ", "), "%s requires a table, and takes up to three more arguments", name)
	}
	args = append(args, nil, nil, nil)
	in, names := b.from(args[0].Table, outer)
	c := &conversion{in: b.settled(in, nil), others: in.Visible(), op: syntax.Name{Span: t.Name.Span, Text: "op"}}
	for _, e := range args[0].Partition {
		key := must(b.binder(names).Bind(e))
		at := slices.Index(IDs(c.others), key.Name)
		if key.Op != expr.OpColumn || at < 0 {
			fail(e, "compute the key in a view", "PARTITION BY in %s requires distinct columns of its table", name)
		}
		c.keys = append(c.keys, c.others[at])
		c.others = slices.Delete(c.others, at, at+1)
	}
	if len(args[0].Order) > 0 && !c.in.Changes {
		c.in = b.sortedByTime(c.in, names, IDs(c.keys), args[0].Order)
	}
	if a := args[1]; a != nil {
		if len(a.Descriptor) != 1 {
			fail(a, "use op => DESCRIPTOR(column)", "argument op of %s requires one column name", name)
		}
		c.op = a.Descriptor[0]
	}
	c.mapping = operationMapping(args[2])
	if a := args[3]; a != nil {
		if _, ok := a.Value.(*syntax.Literal); !ok {
			fail(a, "", "argument %s of %s must be a literal", option, name)
		}
		c.option = must(b.binder(&scope{}).Bind(a.Value))
	}
	return c
}

// sortedByTime emits the rows of each key in the order of a time attribute and of further columns, as an OVER window does.
func (b *Binder) sortedByTime(in *Relation, names *scope, keys []string, order []syntax.Expr) *Relation {
	op := &Over{In: in, Keys: keys, Rows: true, Frame: Frame{Preceding: -1}}
	for i, e := range order {
		by := must(b.binder(names).Bind(e))
		if by.Op != expr.OpColumn || in.Find(by.Name) == nil || i == 0 && !b.Options.Once && !in.OrderedByWatermark(by.Name) {
			fail(e, "start with the column that has the WATERMARK", "ORDER BY in a table argument requires a time attribute, optionally followed by other columns")
		}
		op.Order = append(op.Order, Sort{Column: by.Name})
	}
	if !b.Options.Once {
		op.Time, op.Then, op.Order = op.Order[0].Column, op.Order[1:], nil
	}
	return &Relation{Columns: in.Columns, Bounded: in.Bounded, Op: op}
}

// operationMapping reads the argument op_mapping, which can be nil.
func operationMapping(a *syntax.TableArgument) (mapping []syntax.Option) {
	if a == nil {
		for _, name := range rowKindNames {
			mapping = append(mapping, syntax.Option{Key: name, Value: name})
		}
		return mapping
	}
	seen := map[string]bool{}
	for _, entry := range literalMap(a, "argument op_mapping") {
		for key := range strings.SplitSeq(entry.Key, ",") {
			if entry.Key = strings.TrimSpace(key); seen[entry.Key] {
				fail(entry, "", "op_mapping contains '%s' more than once", entry.Key)
			}
			mapping, seen[entry.Key] = append(mapping, entry), true
		}
	}
	if len(mapping) == 0 {
		fail(a, "remove the argument", "op_mapping is empty")
	}
	return mapping
}

func rowKindNamed(at syntax.Node, name string) batch.Kind {
	kind := slices.Index(rowKindNames, strings.TrimSpace(name))
	if kind < 0 {
		fail(at, "use one of "+strings.Join(rowKindNames, ", "), "unknown change operation '%s' in op_mapping", name)
	}
	return batch.Kind(kind)
}

func (c *conversion) isOp(column Column) bool { return column.Name == c.op.Text }

// toChangelog binds TO_CHANGELOG.
func (b *Binder) toChangelog(t *syntax.TableCall, outer *scope) *Relation {
	c := b.conversion(t, outer, "produces_full_deletes")
	if c.option != nil && (c.option.Type.Kind != sqltype.Boolean || c.option.Value.Int == 0) {
		fail(t, "remove the argument", "produces_full_deletes must be TRUE, because a delete always contains the whole row")
	}
	if slices.ContainsFunc(c.in.Columns, c.isOp) {
		fail(c.op, "choose another name with op => DESCRIPTOR(name)", "the input of TO_CHANGELOG already has a column named %s", c.op.Text)
	}
	// Processing time is read after the conversion. Before it, each row would be stored for its retraction.
	columns := slices.Concat(c.keys, c.others)
	rows := Project(c.in, slices.DeleteFunc(slices.Clone(columns), func(c Column) bool { return c.Now && c.ID != columns[0].ID }))
	symbol := Column{ID: b.id("kind"), Type: sqltype.String()}
	op := &ToChangelog{In: rows, Partition: IDs(c.keys)}
	changes := &Relation{Columns: append(slices.Clone(rows.Columns), symbol), Bounded: rows.Bounded, Op: op}
	var values, branches []*expr.Node
	for i := range rows.Columns {
		column := &changes.Columns[i]
		column.Time = column.Time && !rows.Changes // a retraction has the time of its row, which the watermark can have passed
	}
	for i := range columns {
		if values = append(values, columns[i].node()); rows.Find(columns[i].ID) == nil {
			values[i] = b.call(t, "PROCTIME")
		}
	}
	unmapped := slices.Clone(rowKindSymbols)
	for _, entry := range c.mapping {
		kind := rowKindSymbols[rowKindNamed(entry, entry.Key)]
		unmapped = slices.DeleteFunc(unmapped, func(other string) bool { return other == kind })
		branches = append(branches, b.call(t, "=", symbol.node(), expr.Text(kind)), expr.As(expr.Text(entry.Value), symbol.Type))
	}
	op.Upserts = rows.Changes && slices.Contains(unmapped, rowKindSymbols[batch.UpdateBefore])
	var conditions []*expr.Node
	for _, kind := range unmapped {
		conditions = append(conditions, b.call(t, "<>", symbol.node(), expr.Text(kind)))
	}
	code := b.call(t, "CASE", append(branches, symbol.node())...)
	columns = slices.Insert(columns, len(c.keys), Column{ID: b.id(c.op.Text), Name: c.op.Text, Type: code.Type})
	return b.calc(changes, And(conditions...), columns, slices.Insert(values, len(c.keys), code))
}

// fromChangelog binds FROM_CHANGELOG.
func (b *Binder) fromChangelog(t *syntax.TableCall, outer *scope) *Relation {
	c := b.conversion(t, outer, "error_handling")
	at := slices.IndexFunc(c.others, c.isOp)
	switch {
	case c.in.Changes:
		fail(t, "remove the table's primary key, and use PARTITION BY", "FROM_CHANGELOG requires an append-only input, but this input contains retractions")
	case at < 0 || !c.others[at].Type.Kind.Text():
		fail(c.op, "name the column with op => DESCRIPTOR(column)", "FROM_CHANGELOG requires a STRING column named %s that is not in PARTITION BY", c.op.Text)
	case len(c.keys)+len(c.others) == 1:
		fail(t, "", "the input of FROM_CHANGELOG has no other column than %s", c.op.Text)
	}
	columns := slices.Concat(c.keys, c.others[:at], c.others[at+1:])
	op := &FromChangelog{In: Project(c.in, append(slices.Clone(columns), c.others[at])), Spec: rowkind.Config{Column: c.others[at].ID, Kinds: map[string]batch.Kind{}}}
	if c.option != nil {
		if op.Spec.Skip = strings.EqualFold(c.option.Value.Text, "SKIP"); !op.Spec.Skip && !strings.EqualFold(c.option.Value.Text, "FAIL") {
			fail(t, "use 'FAIL' or 'SKIP'", "invalid value for argument error_handling of FROM_CHANGELOG")
		}
	}
	mapped := map[batch.Kind]bool{}
	for _, entry := range c.mapping {
		kind := rowKindNamed(entry, entry.Value)
		op.Spec.Kinds[entry.Key], mapped[kind] = kind, true
	}
	if mapped[batch.UpdateAfter] && !mapped[batch.UpdateBefore] {
		if op.UpsertKey = IDs(c.keys); len(c.keys) == 0 {
			fail(t, "write TABLE t PARTITION BY key", "FROM_CHANGELOG requires a key if op_mapping contains UPDATE_AFTER but not UPDATE_BEFORE")
		}
	}
	return &Relation{Columns: columns, Changes: op.Spec.Changes(), Bounded: c.in.Bounded, Op: op}
}
