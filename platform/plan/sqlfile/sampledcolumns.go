package sqlfile

import (
	"cmp"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/format/jsonsample"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// sampledComment marks a column that was inferred from records instead of a schema.
const sampledComment = "inferred from a sample"

func isSampled(c syntax.ColumnDefinition) bool { return c.Comment == sampledComment }

func isJSON(t *syntax.CreateTable) bool {
	with := optionsOf(t)
	return cmp.Or(with["format"], with["value.format"]) == "json"
}

// TopicTable returns a statement that declares a topic as a table whose columns are to be inferred.
func TopicTable(name string) string {
	return "CREATE TABLE " + quoteIdentifier(name) + " WITH ('connector' = '" + connectors.Topic + "', 'topic' = '" + strings.ReplaceAll(name, "'", "''") + "', 'format' = 'json')"
}

// canSample reports whether a JSON table without physical columns takes them from its records. A sink does not, because
// INSERT assigns by position and the order of JSON fields is arbitrary. A table with metadata columns is already complete.
func (in *inference) canSample(t *syntax.CreateTable) bool {
	return !in.written[last(t.Name)] && !slices.ContainsFunc(t.Columns, func(c syntax.ColumnDefinition) bool { return c.Metadata != "" })
}

// sampledTables returns the tables of a stored script that have sampled columns, by name.
func sampledTables(statements []syntax.Statement) map[string]*syntax.CreateTable {
	tables := map[string]*syntax.CreateTable{}
	for _, s := range statements {
		if t, ok := s.(*syntax.CreateTable); ok && slices.ContainsFunc(t.Columns, isSampled) {
			tables[last(t.Name)] = t
		}
	}
	return tables
}

// sampledColumns returns the definitions of a table's sampled columns, or an empty string. A sample changes as records
// expire, so the columns of the stored script keep their types and their order, and the sample only adds to them.
func (in *inference) sampledColumns(t *syntax.CreateTable, sample []jsonsample.Column) string {
	var definitions []string
	defined := map[string]bool{}
	for _, c := range t.Columns {
		defined[c.Name.Text] = true
	}
	add := func(name, typ string) {
		if !defined[name] {
			defined[name], definitions = true, append(definitions, quoteIdentifier(name)+" "+typ+" COMMENT '"+sampledComment+"'")
		}
	}
	if stored := in.stored[last(t.Name)]; stored != nil && isJSON(t) && optionsOf(stored)["topic"] == optionsOf(t)["topic"] {
		for _, c := range stored.Columns {
			if isSampled(c) {
				add(c.Name.Text, c.Text)
			}
		}
	}
	for _, c := range sample {
		if c.Type.Kind == sqltype.TimestampLTZ { // later records can be more precise than the sample
			c.Type.Precision = 6
		}
		if c.Name != "" { // SQL has no empty identifier
			add(c.Name, c.Type.String())
		}
	}
	return strings.Join(definitions, ", ")
}

// noteSampledColumns records that the script reads a table with sampled columns, if it has any, and shows them.
func (r *reader) noteSampledColumns(t *table) {
	if t.definition == nil || !slices.ContainsFunc(t.definition.Columns, isSampled) {
		return
	}
	var columns []string
	for _, f := range t.read() {
		columns = append(columns, f.Name+" "+f.Type.Plain())
	}
	message := "inferred schema of " + t.Name + ": (" + strings.Join(columns, ", ") + ")"
	r.script.Sampled, r.script.Notes = append(r.script.Sampled, sourceName(t.Name)), append(r.script.Notes, message)
	r.warnOnce(r.userPosition(t.definition), message, "a record that does not fit becomes a dead letter; for other types or a primary key, declare them with CREATE TABLE")
}
