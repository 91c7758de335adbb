package boundaries

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// constraint is a table that accepts the strings 1 to 9 in c1, and rejects another value.
type constraint struct {
	// statements are separated by |. $T is the name of the table, and $C creates it up to the type of c1.
	statements string
	invalid    model.Value
}

const parentTable = "CREATE TABLE $T_parent (id varchar(9) PRIMARY KEY)|INSERT INTO $T_parent VALUES ('1'), ('2'), ('3'), ('4'), ('5'), ('6'), ('7'), ('8'), ('9')|"

var commonConstraints = []constraint{
	{"$C varchar(9) NOT NULL)", nil}, {"$C varchar(9) CHECK (c1 <> 'x'))", "x"},
	{"$C varchar(9) NOT NULL UNIQUE)|INSERT INTO $T VALUES (-1, '0')", "0"}, {"$C int UNIQUE)|INSERT INTO $T VALUES (-1, 0)", "0"},
}

var sqliteConstraints = append([]constraint{
	{"$C text NOT NULL ON CONFLICT ROLLBACK)", nil}, {"$C text NOT NULL ON CONFLICT FAIL)", nil}, {"$C text CHECK (c1 <> 'x')) WITHOUT ROWID", "x"},
	{"CREATE TABLE $T (c0 integer PRIMARY KEY, c1 int) STRICT", "x"},
	{"$C text)|CREATE INDEX $T_index ON $T (json_extract(c1, '$'))", "{"}, {"$C text CHECK (abs(CAST(c1 AS int)) > 0))", "-9223372036854775808"},
	{"$C text, c2 AS (json(c1)) STORED)", "{"}, {"$C text)|CREATE TRIGGER $T_check AFTER INSERT ON $T BEGIN SELECT json(NEW.c1); END", "{"},
	{"$C text)|CREATE TRIGGER $T_check BEFORE INSERT ON $T WHEN NEW.c1 = 'x' BEGIN SELECT RAISE(ABORT, 'no'); END", "x"},
}, commonConstraints...)

var mysqlConstraints = append([]constraint{
	{"$C char(1))", "xx"}, {"$C tinyint unsigned)", "-1"}, {"$C int)", "1x"}, {"$C json)", "{"}, {"$C text CHARSET latin1)", "😀"},
	{"$C enum('1', '2', '3', '4', '5', '6', '7', '8', '9'))", "x"}, {"$C int, c2 tinyint AS (c1 * 10) STORED)", "99"},
	{parentTable + "$C varchar(9), FOREIGN KEY (c1) REFERENCES $T_parent (id))", "x"},
	{"$C text) PARTITION BY RANGE (c0) (PARTITION p VALUES LESS THAN (100))", "1"},
	{"$C text)|CREATE TRIGGER $T_check BEFORE INSERT ON $T FOR EACH ROW IF NEW.c1 = 'x' THEN SIGNAL SQLSTATE '45000'; END IF", "x"},
}, commonConstraints...)

// mysqlIndexes are the indexes on expressions, which MariaDB lacks.
var mysqlIndexes = map[bool][]constraint{true: {
	{"$C text, INDEX ((CAST(c1 AS UNSIGNED))))", "x"}, {"$C text, INDEX ((CAST(c1 AS CHAR(1)))))", "xx"},
	{"$C json, INDEX ((CAST(c1 AS UNSIGNED ARRAY))))", `"x"`}, {"$C json, INDEX ((CAST(c1 AS UNSIGNED ARRAY))))", "-1"},
}}[!isMariaDB]

var postgresConstraints = append([]constraint{
	{"$C char(1))", "xx"}, {"$C smallint)", "1e9"}, {"$C jsonb)", "{"}, {"$C text)|CREATE INDEX ON $T ((1 / c1::int))", "0"},
	{"CREATE DOMAIN $T_type AS text NOT NULL|$C $T_type)", nil}, {"CREATE DOMAIN $T_type AS int CHECK (VALUE > 0)|$C $T_type)", "0"},
	{"CREATE DOMAIN $T_base AS varchar(1)|CREATE DOMAIN $T_type AS $T_base|$C $T_type)", "xx"},
	{"CREATE DOMAIN $T_type AS int NOT NULL|$C text CHECK (c1 <> 'x'), c2 $T_type DEFAULT 1)", "x"},
	{"$C int, c2 smallint GENERATED ALWAYS AS (c1 * 1000) STORED)", "99"},
	{parentTable + "$C text REFERENCES $T_parent)", "x"}, {parentTable + "$C text REFERENCES $T_parent DEFERRABLE INITIALLY DEFERRED)", "x"},
	{"$C text UNIQUE DEFERRABLE INITIALLY DEFERRED)|INSERT INTO $T VALUES (-1, '0')", "0"}, {"$C text, EXCLUDE (c1 WITH =))|INSERT INTO $T VALUES (-1, '0')", "0"},
	{"$C text) PARTITION BY RANGE (c0)|CREATE TABLE $T_part PARTITION OF $T FOR VALUES FROM (0) TO (100)", "1"},
	{"$C text)|CREATE FUNCTION $T_check() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN ASSERT NEW.c1 <> ''x''; RETURN NEW; END'|" +
		"CREATE TRIGGER checked BEFORE INSERT ON $T FOR EACH ROW EXECUTE FUNCTION $T_check()", "x"},
}, commonConstraints...)

// constraints checks that a row which the database rejects is one dead letter, and that rows can exchange unique values.
func constraints(open newStore, all []constraint) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		all := shuffled(g, all...)
		if *nightlySeeds == 0 {
			all = all[:2]
		}
		for _, c := range all {
			tb := denseTable(g, "", 1, 0, text)
			s := open(t, g, tb)
			for statement := range strings.SplitSeq(strings.ReplaceAll(c.statements, "$C", "CREATE TABLE $T (c0 bigint PRIMARY KEY, c1"), "|") {
				s.run(strings.ReplaceAll(statement, "$T", s.options["table"]))
			}
			initial, keyed := s.rows(), !g.OneIn(3)
			step := func(name string, changes []sample.Change, want []model.Row, rejected int) {
				out := s.with(options{"key": map[bool]string{true: "c0"}[keyed]}).apply(t, tb.schema(), changes)
				out.rows = s.rows()
				out.expect(t, fmt.Sprintf("%s, keyed %t: %s", name, keyed, c.statements), slices.Concat(initial, want), rejected)
			}
			for id := range 9 {
				tb.rows = append(tb.rows, model.Row{int64(id), fmt.Sprint(id + 1)})
			}
			step("insert", sample.Changes(batch.Insert, insertRandomly(g, slices.Clone(tb.rows), 0, model.Row{int64(100), c.invalid})), tb.rows, 1)
			if keyed && s.kind != "sqlite" { // its sink does not resolve conflicts
				tb.rows = mapSlice(shuffled(g, tb.rows...), func(id int, row model.Row) model.Row { return model.Row{int64(id), row[1]} })
				step("permute", sample.Changes(batch.UpdateAfter, tb.rows), tb.rows, 0)
			}
			if keyed {
				step("delete", sample.Changes(batch.Delete, []model.Row{{int64(0), nil}, {int64(100), nil}}), tb.rows[1:], 0)
			}
		}
	}
}

var oddNames = []string{"a b", `a"b`, "a`b", "a'b", "select", "É", "a.b", "%s", "?", "$1", `a\b`, "Mixed", "a,b", "r", "t"}

// upserts writes the history of a table with odd column names in several transactions, and scans it.
func upserts(open newStore) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		tb := keyedTable(g, "write iceberg/partitioned mysql postgres sqlite", 30)
		tb.names = shuffled(g, oddNames...)[:len(tb.weir)]
		tb.names[2] = "part"
		columns := tb.schema().Fields
		columns[1].Type.Nullable = false
		s, e := must(schema.New(columns...)), open(t, g, tb).with(options{"key": tb.names[1]})
		events, want := history(g, tb)
		for changes := range slices.Chunk(changesOf(events, true), 5+g.IntN(20)) {
			e.apply(t, s, changes).expect(t, s, nil, 0)
		}
		e.read(t, s, untilEnd).expect(t, s, want, 0)
	}
}

func icebergTable(t *testing.T, g sample.Generator, _ *table) store {
	return store{endpoint: endpoint{kind: "iceberg", options: options{"path": t.TempDir(), "partition": sample.Pick(g, "", "part", "bucket(2, part)")}}}
}

// widenings are a column's type when it is inferred, and its later type.
var widenings = [][2]model.Type{
	{model.Of(model.Float), double}, {double, decimalType(38, 18)}, {double, bigint},
	{model.Of(model.Int), bigint}, {bigint, decimalType(38, 2)}, {decimalType(6, 2), decimalType(12, 4)},
}

// widening checks that a CDC source with inferred columns rounds no values after a column has become wider.
func widening(open newStore, alter string) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		for _, w := range widenings {
			tb := &table{nullable: true, narrowed: true, sent: []model.Type{bigint, w[1]}, outside: []model.Type{bigint, w[0]}}
			s := open(t, g, tb)
			s.create()
			source, columns := s.cdc().describe(t)
			tb.name, tb.outside = fmt.Sprintf("read %s/exact %s>%s", s.kind, w[1], w[0]), tb.sent
			s.run(fmt.Sprintf(alter, s.options["table"], strings.Replace(w[1].String(), "DOUBLE", "DOUBLE PRECISION", 1)))
			tb.fill(g, boundary{})
			s.fill()
			t.Run("", func(t *testing.T) { tb.check(t, source.read(t, columns, len(tb.rows))) }) // its end drops the replication slot
		}
	}
}

// manyFloats checks that exact_floats accepts every form in which a database prints the values of a FLOAT column. Few values
// are printed in an unusual way.
func manyFloats(open newStore) func(*testing.T, sample.Generator) {
	return func(t *testing.T, g sample.Generator) {
		tb := denseTable(g, "", 1, 0, model.Of(model.Float))
		for len(tb.rows) < 3000 {
			if v := g.Random(tb.sent[1]); !isNotFinite(double, v) {
				tb.rows, tb.column = append(tb.rows, model.Row{int64(len(tb.rows)), v}), append(tb.column, 1)
			}
		}
		tb.check(t, scan(withExactFloats(open))(t, g, tb))
	}
}
