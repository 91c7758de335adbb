package sqlfile

import (
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// nullableKeyOption lets the primary key of a table that reads a view contain NULL, as the columns of GROUP BY can.
const nullableKeyOption = "key.nullable"

func hasNullableKey(d *syntax.CreateTable) bool {
	with := optionsOf(d)
	return with["connector"] == viewsource.Name && with[nullableKeyOption] == "true"
}

// ViewOf returns the materialized view that a table reads, or an empty string.
func ViewOf(d *syntax.CreateTable) string {
	if with := optionsOf(d); with["connector"] == viewsource.Name {
		return with["view"]
	}
	return ""
}

// TopicOf returns the topic that a table reads or writes, or an empty string.
func TopicOf(d *syntax.CreateTable) string {
	if with := optionsOf(d); with["connector"] == connectors.Topic {
		return with["topic"]
	}
	return ""
}

// emptyLiteralType matches the types of empty literals, which cannot be declared.
var emptyLiteralType = lazyregexp.New(`\b(?:VAR)?(CHAR|BINARY)\(0\)`)

// ViewTable returns the CREATE TABLE statement that reads a view whose rows are stored by key. All columns are nullable, so
// that the nullability of the view's columns can change.
func ViewTable(v *view.Config, key []string) string {
	t := &syntax.CreateTable{
		Name:    []syntax.Name{{Text: v.Name}},
		Options: []syntax.Option{{Key: "connector", Value: viewsource.Name}, {Key: "view", Value: v.Name}},
	}
	for _, c := range v.Columns {
		t.Columns = append(t.Columns, syntax.ColumnDefinition{Name: syntax.Name{Text: c.Name}, Text: emptyLiteralType.ReplaceAllString(c.Type.Null().String(), "VAR$1(1)")})
	}
	unusable := func(name string) bool { // the connector separates key columns with semicolons
		return strings.Contains(name, ";") || !slices.ContainsFunc(v.Columns, func(c view.Column) bool { return c.Name == name })
	}
	if !v.Counted && len(key) > 0 && !slices.ContainsFunc(key, unusable) {
		for _, name := range key {
			t.Key = append(t.Key, syntax.Name{Text: name})
		}
		t.Options = append(t.Options, syntax.Option{Key: nullableKeyOption, Value: "true"})
	}
	return t.String()
}
