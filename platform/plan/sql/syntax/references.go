package syntax

import (
	"reflect"
	"slices"
)

// inspect calls visit with a copy of each struct in a tree, parents before children.
func inspect(root Node, visit func(node any)) {
	visited := map[any]bool{} // BETWEEN and similar forms reference an operand repeatedly
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer:
			if !v.IsNil() && !visited[v.Interface()] {
				visited[v.Interface()] = true
				walk(v.Elem())
			}
		case reflect.Interface:
			if !v.IsNil() {
				walk(v.Elem())
			}
		case reflect.Slice:
			if k := v.Type().Elem().Kind(); k == reflect.Struct || k == reflect.Pointer || k == reflect.Interface || k == reflect.Slice {
				for i := range v.Len() {
					walk(v.Index(i))
				}
			}
		case reflect.Struct:
			switch n := v.Interface().(type) {
			case Span, Name:
				return
			default:
				visit(n)
			}
			for i := range v.NumField() {
				if v.Type().Field(i).IsExported() {
					walk(v.Field(i))
				}
			}
		}
	}
	walk(reflect.ValueOf(root))
}

// Reads returns the distinct names of the tables that a statement reads, writes or describes. They
// can include its own WITH tables.
func Reads(s Statement) (names []string) {
	seen := map[string]bool{}
	note := func(path []Name) {
		if len(path) == 0 || seen[path[len(path)-1].Text] {
			return
		}
		name := path[len(path)-1].Text
		seen[name], names = true, append(names, name)
	}
	inspect(s, func(node any) {
		switch n := node.(type) {
		case TableName:
			note(n.Parts)
		case Insert:
			note(n.Into)
		case CreateTable:
			note(n.Like)
		case Look:
			note(n.Name)
		}
	})
	return names
}

// Scans returns the sorted names of the tables that the queries in a node read, without references to WITH tables.
func Scans(root Node) (names []string) {
	for _, t := range scannedTables(root) {
		names = append(names, t.Parts[len(t.Parts)-1].Text)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func scannedTables(root Node) (tables []*TableName) {
	scopes := map[string][]Span{} // where each WITH table is visible
	inspect(root, func(node any) {
		switch n := node.(type) {
		case Query:
			for _, t := range n.With {
				scope := Span{t.Query.To, n.To}
				if t.Recursive {
					scope.From = t.Query.From
				}
				scopes[t.Name.Text] = append(scopes[t.Name.Text], scope)
			}
		case TableName:
			name := n.Parts[len(n.Parts)-1]
			if len(n.Parts) > 1 || !slices.ContainsFunc(scopes[n.ShortName()], func(s Span) bool { return s.From <= name.From && name.From < s.To }) {
				tables = append(tables, &n)
			}
		}
	})
	return tables
}
