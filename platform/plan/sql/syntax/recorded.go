package syntax

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// A stored definition records what its text meant when it was created, in options of a view or in settings of a script.
const (
	// ReadsPrefix is followed by the name of a table or view. The value is a JSON array of the columns that it had, in order.
	// It can omit the columns that the definition does not use.
	ReadsPrefix = "reads."
	// WritesPrefix is like ReadsPrefix for the columns of an INSERT without a column list.
	WritesPrefix = "writes."
	// ZoneOption is the time zone in which the string literals of a view become instants.
	ZoneOption = "time-zone"
)

// IsRecord reports whether an option records columns.
func (o Option) IsRecord() bool {
	return strings.HasPrefix(o.Key, ReadsPrefix) || strings.HasPrefix(o.Key, WritesPrefix)
}

// Columns returns the columns that an option records.
func (o Option) Columns() (columns []string, err error) {
	err = json.Unmarshal([]byte(o.Value), &columns)
	return columns, err
}

// Records returns the options that record the columns of tables, ordered by name.
func Records(prefix string, columns map[string][]string) (options []Option) {
	for _, table := range slices.Sorted(maps.Keys(columns)) {
		value, _ := json.Marshal(append([]string{}, columns[table]...)) // strings can always be encoded
		options = append(options, Option{Key: prefix + table, Value: string(value)})
	}
	return options
}

// String returns the option as in a WITH clause.
func (o Option) String() string { return quotedText(o.Key) + " = " + quotedText(o.Value) }

// Option returns an option of the view.
func (v *CreateView) Option(key string) (Option, bool) {
	if at := slices.IndexFunc(v.Options, func(o Option) bool { return o.Key == key }); at >= 0 {
		return v.Options[at], true
	}
	return Option{}, false
}

// WithReads returns a copy of the view that records only the given columns, by table.
func (v *CreateView) WithReads(columns map[string][]string) *CreateView {
	out := *v
	out.Options = append(slices.DeleteFunc(slices.Clone(v.Options), Option.IsRecord), Records(ReadsPrefix, columns)...)
	return &out
}

// ColumnUse describes which columns of its tables a query can depend on. It does not resolve names, so it can include columns that
// the query does not use.
type ColumnUse struct {
	whole     map[string]bool            // the tables whose columns are expanded or passed on by position
	bare      map[string]bool            // lowercase names without a qualifier
	qualified map[string]map[string]bool // lowercase names by table
}

// UseOf analyzes a query.
func UseOf(q *Query) *ColumnUse {
	u := &ColumnUse{whole: map[string]bool{}, bare: map[string]bool{}, qualified: map[string]map[string]bool{}}
	tables := map[string][]string{} // by the names that can qualify their columns
	var paths [][]Name
	inspect(q, func(node any) {
		switch n := node.(type) {
		case Select:
			for _, item := range n.Items {
				if star, ok := item.Value.(*Star); ok {
					u.expand(n.From, star.Table)
				}
			}
		case TableName:
			name := n.Parts[len(n.Parts)-1].Text
			alias := strings.ToLower(n.alias())
			tables[alias], u.whole[name] = append(tables[alias], name), u.whole[name] || len(n.Columns) > 0
		case Join:
			if u.addBare(n.Using...); n.Natural {
				u.expand(&n, nil)
			}
		case TableArgument:
			u.expand(n.Table, nil)
		case Match:
			u.expand(n.Of, nil)
		case Column:
			paths = append(paths, n.Parts)
		}
	})
	for _, path := range paths {
		u.addBare(path[0]) // the other parts can be its fields
		for i, part := range path[1:] {
			for _, table := range tables[strings.ToLower(path[i].Text)] {
				if u.qualified[table] == nil {
					u.qualified[table] = map[string]bool{}
				}
				u.qualified[table][strings.ToLower(part.Text)] = true
			}
		}
	}
	return u
}

// alias returns the name that qualifies the table's columns.
func (t *TableName) alias() string {
	if t.As != nil {
		return t.As.Text
	}
	return t.ShortName()
}

func (u *ColumnUse) addBare(names ...Name) {
	for _, name := range names {
		u.bare[strings.ToLower(name.Text)] = true
	}
}

// expand records that all columns of the tables in a FROM clause are used. A path selects one table.
func (u *ColumnUse) expand(from Table, only []Name) {
	switch t := from.(type) {
	case *TableName:
		if len(only) == 0 || strings.EqualFold(only[len(only)-1].Text, t.alias()) {
			u.whole[t.Parts[len(t.Parts)-1].Text] = true
		}
	case *Join:
		u.expand(t.Left, only)
		u.expand(t.Right, only)
	}
}

// Whole reports whether the query depends on the number and the order of a table's columns.
func (u *ColumnUse) Whole(table string) bool { return u.whole[table] }

// Filter returns the columns of a table that the query can depend on. They are sorted if their order has no effect.
func (u *ColumnUse) Filter(table string, columns []string) []string {
	if u.whole[table] {
		return columns
	}
	return slices.DeleteFunc(slices.Sorted(slices.Values(columns)), func(column string) bool {
		column = strings.ToLower(column)
		return !u.bare[column] && !u.qualified[table][column]
	})
}
