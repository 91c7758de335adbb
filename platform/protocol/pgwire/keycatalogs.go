package pgwire

import (
	"fmt"
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/dialect"
	"github.com/weirstream/weir/platform/record/expr"
)

// The columns of information_schema that identify a constraint and a table.
const (
	constraintColumns = "constraint_catalog STRING, constraint_schema STRING, constraint_name STRING"
	tableColumns      = "table_catalog STRING, table_schema STRING, table_name STRING"
)

// keyRelations contains the catalog tables that describe keys and indexes.
var keyRelations = map[string]*relation{
	"pg_index": {columns(`indexrelid BIGINT, indrelid BIGINT, indnatts INT, indnkeyatts INT, indisunique BOOLEAN, indnullsnotdistinct BOOLEAN, indisprimary BOOLEAN, indisexclusion BOOLEAN,
		indimmediate BOOLEAN, indisclustered BOOLEAN, indisvalid BOOLEAN, indcheckxmin BOOLEAN, indisready BOOLEAN, indislive BOOLEAN, indisreplident BOOLEAN, indkey STRING, indcollation STRING,
		indclass STRING, indoption STRING, indexprs STRING, indpred STRING`), (*about).indexRows},
	"pg_indexes": {columns("schemaname STRING, tablename STRING, indexname STRING, tablespace STRING, indexdef STRING"), func(a *about) (rows [][]any) {
		for _, x := range a.indexes() {
			rows = append(rows, []any{"public", x.table.Name, x.name, nil, x.definition("public.")})
		}
		return rows
	}},
	"pg_constraint": {columns(`oid BIGINT, conname STRING, connamespace BIGINT, contype STRING, condeferrable BOOLEAN, condeferred BOOLEAN, convalidated BOOLEAN, conrelid BIGINT, contypid BIGINT,
		conindid BIGINT, conparentid BIGINT, confrelid BIGINT, confupdtype STRING, confdeltype STRING, confmatchtype STRING, conislocal BOOLEAN, coninhcount INT, connoinherit BOOLEAN,
		conkey ARRAY<SMALLINT>, confkey ARRAY<SMALLINT>, conpfeqop STRING, conppeqop STRING, conffeqop STRING, confdelsetcols STRING, conexclop STRING, conbin STRING`), perKey(func(_ *about, x *index) []any {
		return []any{x.oid + indexOIDs, x.name, publicSchema, "p", false, false, true, x.table.oid, 0, x.oid, 0, 0, " ", " ", " ", true, 0, true, x.columnNumbers(), nil, nil, nil, nil, nil, nil, nil}
	})},
	"information_schema.table_constraints": {
		columns(constraintColumns + ", " + tableColumns + ", constraint_type STRING, is_deferrable STRING, initially_deferred STRING, enforced STRING, nulls_distinct STRING"),
		perKey(func(a *about, x *index) []any {
			return []any{a.namespace, "public", x.name, a.namespace, "public", x.table.Name, "PRIMARY KEY", "NO", "NO", "YES", nil}
		}),
	},
	"information_schema.constraint_table_usage": {columns(tableColumns + ", " + constraintColumns), perKey(func(a *about, x *index) []any {
		return []any{a.namespace, "public", x.table.Name, a.namespace, "public", x.name}
	})},
	"information_schema.key_column_usage": {
		columns(constraintColumns + ", " + tableColumns + ", column_name STRING, ordinal_position INT, position_in_unique_constraint INT"),
		perKeyColumn(func(a *about, x *index, i int) []any {
			return []any{a.namespace, "public", x.name, a.namespace, "public", x.table.Name, x.columns[i], i + 1, nil}
		}),
	},
	"information_schema.constraint_column_usage": {columns(tableColumns + ", column_name STRING, " + constraintColumns), perKeyColumn(func(a *about, x *index, i int) []any {
		return []any{a.namespace, "public", x.table.Name, x.columns[i], a.namespace, "public", x.name}
	})},
	dialect.ConstraintDefinitions: {functionColumns, perKey(func(_ *about, x *index) []any {
		return []any{x.oid + indexOIDs, "PRIMARY KEY (" + x.columnList() + ")"}
	})},
	dialect.IndexDefinitions: {
		append(columns(dialect.ColumnArgument+" INT, "+dialect.PrettyArgument+" BOOLEAN"), functionColumns...),
		func(a *about) (rows [][]any) {
			for _, x := range a.indexes() {
				rows = append(rows, []any{0, false, x.oid, x.definition("public.")}, []any{0, true, x.oid, x.definition("")})
				for i, name := range x.columns {
					quoted := expr.PostgresIdentifier(name)
					rows = append(rows, []any{i + 1, false, x.oid, quoted}, []any{i + 1, true, x.oid, quoted})
				}
			}
			return rows
		},
	},
	dialect.RelationNames: {functionColumns, func(a *about) [][]any {
		rows := [][]any{{0, "-"}}
		for _, o := range a.objects() {
			rows = append(rows, []any{o.oid, expr.PostgresIdentifier(o.Name)})
			for _, x := range o.indexes {
				rows = append(rows, []any{x.oid, expr.PostgresIdentifier(x.name)})
			}
		}
		return rows
	}},
}

// functionColumns are the columns of a table that contains the results of a function of an OID.
var functionColumns = columns(dialect.ObjectArgument + " BIGINT, " + dialect.FunctionResult + " STRING")

// perKey returns the rows of a table that has one for each primary key.
func perKey(row func(*about, *index) []any) func(*about) [][]any {
	return func(a *about) (rows [][]any) {
		for _, x := range a.indexes() {
			if x.primary {
				rows = append(rows, row(a, x))
			}
		}
		return rows
	}
}

// perKeyColumn is like perKey for each column of a key.
func perKeyColumn(row func(a *about, x *index, column int) []any) func(*about) [][]any {
	return func(a *about) (rows [][]any) {
		for _, x := range a.indexes() {
			for i := 0; x.primary && i < len(x.columns); i++ {
				rows = append(rows, row(a, x, i))
			}
		}
		return rows
	}
}

// operatorClasses maps the name of a type to the OID of its default B-tree operator class in PostgreSQL 15.
var operatorClasses = map[string]int{
	"bool": 10003, "bytea": 10006, "int2": 1979, "int4": 1978, "int8": 3124, "float4": 10012, "float8": 3123, "numeric": 3125,
	"text": 3126, "varchar": 3126, "bpchar": 10004, "date": 3122, "time": 10038, "timestamp": 3128, "timestamptz": 3127,
}

// descendingOption contains the flags of DESC and of NULLS FIRST, which is its default.
const descendingOption = 3

func (a *about) indexRows() (rows [][]any) {
	vector := func(values []int) string { return strings.Trim(fmt.Sprint(values), "[]") }
	for _, x := range a.indexes() {
		numbers := x.columnNumbers()
		n := len(numbers)
		if n == 0 {
			continue
		}
		classes, options := make([]int, n), make([]int, n)
		for i, number := range numbers {
			if classes[i] = operatorClasses[dialect.TypeOf(x.table.columns[number-1].GetType()).Internal]; x.descending[i] {
				options[i] = descendingOption
			}
		}
		rows = append(rows, []any{
			x.oid, x.table.oid, n, n, x.primary, false, x.primary, false, true, false, true, false, true, true, false,
			vector(numbers), vector(make([]int, n)), vector(classes), vector(options), nil, nil,
		})
	}
	return rows
}

// definition returns the statement with which PostgreSQL would create the index. The qualifier precedes the table.
func (x *index) definition(qualifier string) string {
	kind := "INDEX"
	if x.primary {
		kind = "UNIQUE INDEX"
	}
	return fmt.Sprintf("CREATE %s %s ON %s%s USING btree (%s)", kind, expr.PostgresIdentifier(x.name), qualifier, expr.PostgresIdentifier(x.table.Name), x.columnList())
}

func (x *index) columnList() string {
	names := make([]string, len(x.columns))
	for i, name := range x.columns {
		if names[i] = expr.PostgresIdentifier(name); x.descending[i] {
			names[i] += " DESC"
		}
	}
	return strings.Join(names, ", ")
}
