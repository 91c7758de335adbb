package query

import (
	"encoding/json"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/key"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/operator/calc"
	"github.com/weirstream/weir/platform/plan/planner/pipelinefile"
	connectors "github.com/weirstream/weir/platform/record/connector/all"
	"github.com/weirstream/weir/platform/record/expr"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// narrow finds views of which a query wants the rows of one key alone: only that is read.
// What the query says is still done to those rows.
func (t *tables) narrow(f *pipelinefile.File) {
	for i := range f.Sources {
		s := &f.Sources[i]
		h := t.views.held[s.Name.Value]
		if s.Connector.Value != connectors.View || h == nil || h.Counted {
			continue
		}
		where, alone := onlyReader(f, s.Name.Value)
		if !alone {
			continue
		}
		wanted := map[string]*expr.Node{}
		equalities(where, wanted)
		h.only = keyOf(h.Input, h.Key, wanted)
	}
}

// onlyReader gives the condition of the only operator that reads a source; false if it is
// another operator or there are several.
func onlyReader(f *pipelinefile.File, source string) (where *expr.Node, alone bool) {
	for i := range f.Sinks {
		if f.Sinks[i].Input.Value == source {
			return nil, false
		}
	}
	readers := 0
	for i := range f.Operators {
		o := &f.Operators[i]
		for _, in := range o.Inputs {
			if in.From.Value != source {
				continue
			}
			var c calc.Config
			if readers++; readers > 1 || o.Kind.Value != calc.Kind || json.Unmarshal(o.Config, &c) != nil {
				return nil, false
			}
			where = c.Where
		}
	}
	return where, where != nil
}

// equalities finds what has to be true of columns: column = value, joined by AND.
func equalities(n *expr.Node, found map[string]*expr.Node) {
	switch {
	case n == nil || n.Op != expr.OpCall:
	case n.Name == "AND":
		for _, part := range n.Args {
			equalities(part, found)
		}
	case n.Name == "=":
		column, value := bare(n.Args[0]), bare(n.Args[1])
		if column.Op != expr.OpColumn {
			column, value = value, column
		}
		if column.Op == expr.OpColumn && value.Op == expr.OpConstant && found[column.Name] == nil {
			found[column.Name] = value
		}
	}
}

// bare is a value without the casts that change nothing of it but its type.
func bare(n *expr.Node) *expr.Node {
	for n.Op == expr.OpCall && n.Name == "CAST" {
		from, to := n.Args[0].Type, n.Type
		longer := from.Kind.Text() && to.Kind == sqltype.Varchar && to.Precision >= from.Precision
		wider := from.Kind.Integer() && to.Kind.Integer() && to.Kind >= from.Kind
		if !longer && !wider {
			break
		}
		n = n.Args[0]
	}
	return n
}

// keyOf gives the bytes of a key if all of its columns are wanted equal to a text or a
// whole number; else nil. A value that the column cannot have is left to the condition.
func keyOf(in *schema.Schema, by []string, wanted map[string]*expr.Node) []byte {
	s, err := in.Project(by...)
	if err != nil {
		return nil
	}
	b := frame.NewBuilder(s)
	for i := range s.Fields {
		v, c := wanted[s.Fields[i].Name], b.Column(i)
		switch k := s.Fields[i].Type.Kind; {
		case v == nil || v.Value == nil || v.Value.Null:
			return nil
		case k == schema.Utf8 && v.Type.Kind.Text():
			c.AppendString(v.Value.Text)
		case (k == schema.Int8 || k == schema.Int16 || k == schema.Int32 || k == schema.Int64) && v.Type.Kind.Integer():
			if !c.AppendInt(v.Value.Int) {
				return nil
			}
		default:
			return nil
		}
	}
	return key.AppendRow(nil, b.Columns(), 0)
}
