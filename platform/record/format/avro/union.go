package avro

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
)

// A union of several types maps to a union row: a ROW with one nullable field per branch, as in Confluent's Flink. A ROW
// cannot be empty, so the field of an empty record is a BOOLEAN that is true if the branch is selected.

// maxBranches limits the branches of a union row.
const maxBranches = schema.MaxFields

// alternatives returns the branches of a union other than null. Any other type is its own only alternative.
func (t *Type) alternatives() []*Type {
	switch {
	case t == nil:
		return nil
	case t.Kind != Union:
		return []*Type{t}
	}
	return slices.DeleteFunc(slices.Clone(t.Branches), func(b *Type) bool { return b.Kind == Null })
}

// infersUnionRow reports whether t has several alternatives that no numeric column can hold.
func (t *Type) infersUnionRow() bool {
	branches := t.alternatives()
	return len(branches) > 1 && slices.ContainsFunc(branches, func(b *Type) bool { return b.Kind < Int || b.Kind > Double || b.Logical != "" })
}

// ContainsUnionRow reports whether the inferred columns include a union row. The schema must not be recursive.
func (t *Type) ContainsUnionRow() bool {
	return t != nil && (t.infersUnionRow() || t.Items.ContainsUnionRow() || slices.ContainsFunc(t.Branches, (*Type).ContainsUnionRow) ||
		slices.ContainsFunc(t.Fields, func(f Field) bool { return f.Type.ContainsUnionRow() }))
}

func (t *Type) isEmptyRecord() bool { return t.Kind == Record && len(t.Fields) == 0 }

func (t *Type) shortName() string {
	if t.Name == "" {
		return t.Kind.String()
	}
	return t.Name[strings.LastIndexByte(t.Name, '.')+1:]
}

func (t *Type) qualifiedName() string { return strings.ReplaceAll(t.Name, ".", "_") }

// branchName returns the field name of a branch. It includes the namespace only if the name is otherwise ambiguous.
func (t *Type) branchName(b *Type) string {
	if b.Name != "" && slices.ContainsFunc(t.Branches, func(other *Type) bool { return other != b && other.shortName() == b.shortName() }) {
		return b.qualifiedName()
	}
	return b.shortName()
}

func (t *Type) branchNames() string {
	var names []string
	for _, b := range t.alternatives() {
		names = append(names, t.branchName(b))
	}
	return strings.Join(names, ", ")
}

// branchColumn returns the index of the column for a branch, or -1.
func (t *Type) branchColumn(b *Type, columns []schema.Field) int {
	name, qualified := t.branchName(b), b.qualifiedName()
	return slices.IndexFunc(columns, func(c schema.Field) bool { return b.Kind != Null && (c.Name == name || c.Name == qualified) })
}

func (t *Type) unionRow(level int, all *int) (schema.Type, error) {
	if len(t.Branches) > maxBranches {
		return schema.Type{}, errTooManyBranches
	}
	var fields []schema.Field
	for _, b := range t.alternatives() {
		c, err := b.column(level+1, all)
		if err != nil {
			return c, err
		}
		if b.isEmptyRecord() {
			c = schema.Of(schema.Bool)
		}
		fields = append(fields, schema.Field{Name: t.branchName(b), Type: c.Null()})
	}
	return schema.StructOf(fields...), nil
}

var errTooManyBranches = fmt.Errorf("the union has more than %d branches", maxBranches)

// isUnionRow reports whether columns are named after branches. They can also be named after the fields of the branches,
// which merges the records. The writer's type may be from before the field became a union.
func isUnionRow(w, r *Type, columns []schema.Field) bool {
	switch {
	case len(r.alternatives()) > 1:
		return r.hasBranchColumn(columns) || len(w.alternatives()) > 1 && w.hasBranchColumn(columns)
	case len(w.alternatives()) > 1:
		return w.hasBranchColumn(columns)
	}
	for _, b := range w.alternatives() {
		read := r.reading(b)
		if read != nil && read.Name == b.Name || slices.ContainsFunc(b.Fields, func(f Field) bool {
			return read.field(f.Name) != nil || slices.ContainsFunc(columns, func(c schema.Field) bool { return c.Name == f.Name })
		}) {
			return false
		}
	}
	return w.hasBranchColumn(columns)
}

// hasBranchColumn reports whether some column can only mean a branch, because no branch has a field that could fill it.
func (t *Type) hasBranchColumn(columns []schema.Field) bool {
	branches := t.alternatives()
	return slices.ContainsFunc(branches[:min(len(branches), maxBranches)], func(b *Type) bool {
		at := t.branchColumn(b, columns)
		return at >= 0 && b.resembles(&columns[at].Type) && !slices.ContainsFunc(branches, func(other *Type) bool {
			f := other.field(columns[at].Name)
			return f != nil && f.Type.resembles(&columns[at].Type)
		})
	})
}

// resembles reports whether a type and a column are both records with a common field, or are both not records.
func (t *Type) resembles(c *schema.Type) bool {
	return slices.ContainsFunc(t.alternatives(), func(b *Type) bool {
		if len(b.Fields) == 0 {
			return c.Kind != schema.Struct
		}
		return slices.ContainsFunc(c.Fields, func(f schema.Field) bool { return b.field(f.Name) != nil })
	})
}

// promotions are the kinds that can read a kind, according to Avro's schema resolution.
var promotions = map[Kind][]Kind{Int: {Long, Float, Double}, Long: {Float, Double}, Float: {Double}, String: {Bytes}, Bytes: {String}}

// readerBranch returns the branch of a reader's union that reads branch b of the writer's type w, or nil.
func (t *Type) readerBranch(w, b *Type) *Type {
	name := w.branchName(b)
	for _, matches := range []func(*Type) bool{
		func(r *Type) bool { return r.Kind == b.Kind && r.Name == b.Name },
		func(r *Type) bool { return r.Kind == b.Kind && r.shortName() == name && t.branchName(r) == name },
		func(r *Type) bool { return slices.Contains(promotions[b.Kind], r.Kind) },
	} {
		if i := slices.IndexFunc(t.Branches, matches); i >= 0 {
			return t.Branches[i]
		}
	}
	return nil
}

// unionRow plans a value whose branch selects a field of row. An empty path means that the fields are the table's columns.
func (c *planner) unionRow(w, r *Type, row *schema.Type, path string) (n node, err error) {
	if len(w.Branches) > maxBranches {
		return n, errTooManyBranches
	}
	for _, f := range row.Fields {
		if !f.Type.Nullable {
			return n, fmt.Errorf("column %q must be nullable, because it is a branch of an Avro union", join(path, f.Name))
		}
	}
	if w.Kind != Union {
		return c.branch(w, w, r, row, path)
	}
	n = node{do: union, typ: w, path: path, column: row, parts: make([]node, len(w.Branches))}
	for i, b := range w.Branches {
		if n.parts[i], err = c.branch(w, b, r, row, path); err != nil {
			if r == nil || c.steps > maxSteps {
				return n, err
			}
			n.parts[i] = node{do: refuse, reason: err.Error()} // the other branches of this schema version remain readable
		}
	}
	return n, nil
}

// branch plans branch b of w. A branch without a column is skipped, like a field without one.
func (c *planner) branch(w, b, r *Type, row *schema.Type, path string) (n node, err error) {
	at := w.branchColumn(b, row.Fields)
	var read *Type
	switch readers := r.alternatives(); {
	case b.Kind == Null && path == "":
	case b.Kind == Null && row.Nullable:
		return node{do: null}, nil
	case b.Kind == Null:
		return node{do: refuse, path: path, reason: "is null, but the column is not nullable"}, nil
	case len(readers) > 1:
		if read = r.readerBranch(w, b); read == nil {
			return node{do: refuse, path: path, reason: fmt.Sprintf("the union in the table's schema has no branch %s; apply the script again, or update the schema option", w.branchName(b))}, nil
		}
		at = r.branchColumn(read, row.Fields)
	case at < 0 && slices.ContainsFunc(row.Fields, func(f schema.Field) bool { return f.Name == b.shortName() }) && w.branchName(b) != b.shortName():
		return n, fmt.Errorf("column %q is ambiguous: the branches of the union are %s", join(path, b.shortName()), w.branchNames())
	}
	value := node{do: stepOver, typ: b}
	if at >= 0 {
		if f := &row.Fields[at]; f.Type.Kind == schema.Bool && b.Kind == Record {
			value.do = selected
		} else {
			value, err = c.plain(b, read, &f.Type, join(path, f.Name))
		}
	}
	value.child = at
	n = node{do: branch, path: path, parts: []node{value}, width: len(row.Fields)}
	return n, err
}

// topLevelUnion plans records whose branches are the table's columns.
func (c *planner) topLevelUnion(w, r *Type, columns []schema.Field) (node, error) {
	declared := func(b *Type) bool { return w.branchColumn(b, columns) >= 0 || r.field(w.branchName(b)) != nil }
	if len(r.alternatives()) < 2 && len(w.Branches) <= maxBranches && !slices.ContainsFunc(w.alternatives(), declared) {
		return node{}, errors.New("the top-level Avro type is a union, so the columns must be named after its branches: " + w.branchNames())
	}
	row := schema.StructOf(columns...)
	return c.unionRow(w, r, &row, "")
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// branch decodes the selected field of a union row and sets the others to NULL.
func (d *reading) branch(n *node) {
	if n.col != nil {
		n.col.AppendStruct()
	}
	for i := range n.width {
		if i != n.parts[0].child {
			n.field(i).AppendNull()
		}
	}
	d.value(&n.parts[0])
}
