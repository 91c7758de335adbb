package sqlfile

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/record/connector"
	formats "github.com/weirstream/weir/platform/record/format/all"
	"github.com/weirstream/weir/platform/record/sqltype"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// MaxInferredTables is the number of tables whose columns one script can infer. It allows a source and a sink in every
// stage of a job graph.
const MaxInferredTables = 2 * jobgraph.MaxStages

// Describer looks up the columns of a source in its external system. They are nil if the system does not define any.
type Describer func(connector string, options json.RawMessage) (connector.Description, error)

// inferredHeading introduces the definitions that Infer appends.
const inferredHeading = "\n;\n-- Inferred definitions of the catalog tables that this script uses:\n"

// Infer returns a text for a script that is independent of external systems. It inserts the columns of the tables that are
// defined without any, and appends a definition for each table of a catalog that has none. Line numbers do not change.
func Infer(script *syntax.Script, describe Describer) (string, []pipelinespec.Problem) {
	return InferAfter(script, nil, true, describe)
}

// InferAfter is like Infer for a script that continues the state of a stored script. With rebuilds, its keys can change.
func InferAfter(script *syntax.Script, previous []syntax.Statement, rebuilds bool, describe Describer) (string, []pipelinespec.Problem) {
	if len(script.Errors) > 0 {
		return script.Text, nil // they are reported when the script is compiled
	}
	in := &inference{describe: describe, described: map[string]description{}, partial: map[string]*syntax.Insert{}, written: map[string]bool{}, stored: sampledTables(previous)}
	if !rebuilds {
		in.keyedBy = storedTypes(previous)
	}
	out, err := in.complete(script.Text, script.Statements, previous)
	if err != nil {
		r := &reader{source: script}
		r.problem(err)
		return "", r.problems
	}
	return out, nil
}

type inference struct {
	describe Describer
	catalogs catalogs
	count    int
	partial  map[string]*syntax.Insert      // by table, the INSERT statement with the shortest column list
	written  map[string]bool                // the tables of INSERT statements
	stored   map[string]*syntax.CreateTable // see sampledTables
	keyedBy  map[tableColumn]string         // see continuedType

	described map[string]description // by connector and options
	failed    bool                   // describe has returned an error
	text      map[tableColumn]bool   // see textColumns
}

// description is the result of a Describer.
type description struct {
	connector.Description
	err error
}

func (in *inference) describeOnce(kind string, options json.RawMessage) (connector.Description, error) {
	key := kind + string(options)
	d, ok := in.described[key]
	if !ok {
		d.Description, d.err = in.describe(kind, options)
		in.described[key], in.failed = d, in.failed || d.err != nil
	}
	return d.Description, d.err
}

func (in *inference) complete(sql string, statements, previous []syntax.Statement) (string, *syntax.Error) {
	used, defined := map[string]bool{}, map[string]bool{}
	for _, s := range statements {
		if c, ok := s.(*syntax.Catalog); ok {
			if err := in.catalogs.add(c); err != nil {
				return "", err
			}
		}
		if insert, ok := s.(*syntax.Insert); ok {
			in.written[last(insert.Into)] = true
			if other := in.partial[last(insert.Into)]; len(insert.Columns) > 0 && (other == nil || len(insert.Columns) < len(other.Columns)) {
				in.partial[last(insert.Into)] = insert
			}
		}
		if t, ok := s.(*syntax.CreateTable); ok && t.Like != nil {
			continue // a table that only lends its options does not have to exist
		}
		for _, name := range syntax.Reads(s) {
			used[name] = true
		}
	}
	in.text = in.textColumns(statements, previous)
	var out strings.Builder
	copied := 0
	for _, s := range statements {
		defined[makes(s)] = true
		t, ok := s.(*syntax.CreateTable)
		if !ok || !used[last(t.Name)] || !lacksColumns(t) {
			continue
		}
		elements, options, err := in.elements(t)
		if err != nil {
			return "", err
		}
		if elements == "" {
			continue
		}
		at, insert := t.Name[len(t.Name)-1].To, " ("+elements+")"
		if len(t.Columns) > 0 || len(t.Key) > 0 || t.Watermark != nil {
			at, insert = at+strings.IndexByte(sql[at:], '(')+1, elements+", "
		}
		out.WriteString(sql[copied:at] + insert)
		if copied = at; options != "" && len(t.Options) == 0 { // a table of a catalog
			copied = t.To
			out.WriteString(sql[at:copied] + withClause(options))
		} else if options != "" {
			copied = t.Options[0].From
			out.WriteString(sql[at:copied] + options)
		}
	}
	out.WriteString(sql[copied:])
	heading := inferredHeading
	for _, c := range in.catalogs {
		for i := range c.Tables {
			ref := &c.Tables[i]
			if defined[ref.Flat] {
				continue
			}
			elements, options, err := in.elements(&syntax.CreateTable{Name: []syntax.Name{{Text: ref.Flat}}})
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&out, "%sCREATE TEMPORARY TABLE %s (%s)%s;\n", heading, c.Qualified(ref), elements, withClause(options))
			heading = ""
		}
	}
	return out.String(), nil
}

// withClause returns the WITH clause for the options that elements returns, or an empty string if there are none.
func withClause(options string) string {
	if options == "" {
		return ""
	}
	return " WITH (" + strings.TrimSuffix(options, ", ") + ")"
}

func lacksColumns(t *syntax.CreateTable) bool {
	physical := func(c syntax.ColumnDefinition) bool { return c.Value == nil && c.Metadata == "" }
	return t.Like == nil && t.Query == nil && !slices.ContainsFunc(t.Columns, physical)
}

// elements returns the inferred columns and key of a table as they are written in CREATE TABLE, and the options to insert
// before the table's own. The results are empty if the table's connector infers no columns.
func (in *inference) elements(t *syntax.CreateTable) (list, with string, _ *syntax.Error) {
	name := last(t.Name)
	if c, ref := in.catalogs.find(name); c != nil {
		t, name = c.define(t, ref, c.changes), strings.ReplaceAll(c.Qualified(ref), "`", "")
	}
	kind, options := describable(t)
	if kind == "" || isJSON(t) && !in.canSample(t) {
		return "", "", nil
	}
	if in.count++; in.count > MaxInferredTables {
		return "", "", refuse(t, "split the script into several pipelines", "a script can infer the columns of at most %d tables", MaxInferredTables)
	}
	d, err := in.describeOnce(kind, options)
	if d.Upserts != "" && len(t.Key) == 0 {
		return "", "", refuse(t, "declare the table with PRIMARY KEY (…) NOT ENFORCED; to read every record as a row, declare its columns without a key",
			"cannot infer the primary key of table %s: %s", name, d.Upserts)
	}
	if list := in.sampledColumns(t, d.Sampled); list != "" { // the stored columns suffice if the topic is now empty
		return list, "", nil
	}
	if err != nil {
		return "", "", refuse(t, "", "cannot infer the columns of table %s: %s", name, connector.Plain(err))
	}
	if d.Columns == nil {
		return "", "", nil
	}
	if insert := in.partial[name]; insert != nil && isDatabase(kind) && len(insert.Columns) < len(d.Columns.Fields) {
		return "", "", refuse(insert, "declare only the columns to write, or use a catalog table", "INSERT omits some inferred columns of table %s, which would be set to NULL", name)
	}
	var elements, key []string
	for _, f := range d.Columns.Fields {
		typ, err := sqltype.FromColumn(f.Type)
		if err != nil {
			return "", "", refuse(t, "declare the columns", "cannot infer column %s of table %s: %v", f.Name, name, err)
		}
		column := quoteIdentifier(f.Name) + " " + typ.String()
		if in.text[tableColumn{last(t.Name), f.Name}] {
			column = quoteIdentifier(f.Name) + " STRING COMMENT '" + copiedTextComment + "'"
		} else if native := continuedType(in.keyedBy[tableColumn{last(t.Name), f.Name}], d.NativeTypes[f.Name]); native != "" {
			column += " COMMENT '" + nativeTypeComment + strings.ReplaceAll(native, "'", "''") + "'"
		} else if typ.Kind == sqltype.Decimal {
			column += " COMMENT '" + inferredDecimalComment + "'"
		} else if guardsWidening(kind) && typ.Contains(canBeWidened) {
			column += " COMMENT '" + inferredNumberComment + "'"
		}
		elements = append(elements, column)
	}
	for _, column := range d.Key {
		key = append(key, quoteIdentifier(column))
	}
	if hasPartitionKeys(kind) && !hasRowKey(t) {
		if len(key) > 0 && lacksKeyFields(t) {
			with = fmt.Sprintf("'key.fields' = '%s', ", strings.ReplaceAll(strings.Join(d.Key, ";"), "'", "''"))
		}
		key = nil
	} else if len(key)+len(t.Key) == 0 && isUpsertAlias(optionsOf(t)["connector"]) {
		return "", "", refuse(t, "declare a PRIMARY KEY, or set 'key.format' = 'avro-confluent'", "cannot infer the primary key of table %s", name)
	}
	if len(key) > 0 && len(t.Key) == 0 {
		elements = append(elements, "PRIMARY KEY ("+strings.Join(key, ", ")+") NOT ENFORCED")
	}
	for _, option := range slices.Sorted(maps.Keys(d.Options)) {
		with += fmt.Sprintf("'%s' = '%s', ", option, strings.ReplaceAll(d.Options[option], "'", "''"))
	}
	return strings.Join(elements, ", "), with, nil
}

// isUpsertAlias reports whether the name of a connector declares that record keys are primary keys.
func isUpsertAlias(name string) bool {
	c, err := connectors.Find(name)
	return err == nil && c.UpsertAlias == name
}

// hasPartitionKeys reports whether the name of a connector leaves open whether record keys are primary keys.
func hasPartitionKeys(name string) bool {
	c, err := connectors.Find(name)
	return err == nil && c.UpsertAlias != "" && c.UpsertAlias != name
}

// hasRowKey reports whether the record key of a Kafka table identifies a row, instead of only selecting a partition.
func hasRowKey(t *syntax.CreateTable) bool {
	with := optionsOf(t)
	return isUpsertAlias(with["connector"]) || formats.TellsChanges(cmp.Or(with["format"], with["value.format"]))
}

// lacksKeyFields reports whether a Kafka table reads columns from the record key without naming them.
func lacksKeyFields(t *syntax.CreateTable) bool {
	with := optionsOf(t)
	return cmp.Or(with["value.fields-include"], with["value_fields"]) == "EXCEPT_KEY" && cmp.Or(with["key.fields"], with["key"]) == "" && len(t.Key) == 0
}

func optionsOf(t *syntax.CreateTable) map[string]string {
	with := map[string]string{}
	for _, o := range t.Options {
		with[o.Key] = o.Value
	}
	return with
}

func quoteIdentifier(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// describable returns the connector of a table and the options of its source, if the connector can infer columns.
func describable(t *syntax.CreateTable) (kind string, options json.RawMessage) {
	with := optionsOf(t)
	c, err := connectors.Find(with["connector"])
	if err != nil || c.Source == nil || c.Source.Describe == nil && (c.Name != connectors.Topic || !isJSON(t)) {
		return "", nil
	}
	known := map[string]string{}
	for option, value := range with {
		if own := cmp.Or(renamed[option], renamed[strings.TrimPrefix(option, "value.")]); own != "" {
			option = own
		}
		if c.Source.Spec.Has(option) && option != "scan.startup.mode" { // the others are checked when the script is compiled
			known[option] = value
		}
	}
	return c.Name, raw(c.Source.Spec.Options(known))
}
