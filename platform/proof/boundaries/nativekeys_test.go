package boundaries

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/proof/boundaries/sample"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/record/batch"
)

// checkLookupKeys checks that each value, as Weir has read it, finds its row.
func (n *nativeTable) checkLookupKeys(t *testing.T, scanned []model.Row) {
	for column, c := range n.columns {
		if column == 0 || c.noLookup {
			continue
		}
		missing := map[model.Value]model.Row{}
		for _, row := range scanned {
			if id := row[0].(int64); row[column] != nil && !knownFaults.cover("native "+c.ddl, n.typeOf(column), n.want[id]) {
				missing[id] = model.Row{id, row[column]}
			}
		}
		keys := slices.Collect(maps.Values(missing))
		found, of := n.lookUp(t, must(schema.New(n.schema.Fields[0], n.schema.Fields[column])), 1, keys)
		for i, row := range found.rows {
			if row[0] == keys[of[i]][0] {
				delete(missing, row[0])
			}
		}
		if found.err != nil || len(missing) > 0 {
			t.Errorf("lookup: %s keys do not find their rows: %.200s %v", c.ddl, model.Text(model.Entries(slices.Collect(maps.Values(missing)))), found.err)
		}
	}
}

// checkSink checks that a table is the same after Weir has copied it.
func (n *nativeTable) checkSink(t *testing.T, name string, scanned []model.Row) {
	scanned = slices.DeleteFunc(slices.Clone(scanned), func(row model.Row) bool { return n.columns[n.column[row[0].(int64)]].noSink })
	if out := n.with(options{"table": name}).append(t, n.schema, scanned); out.err != nil || len(out.rejected) > 0 {
		t.Errorf("sink: %v %.1000q", out.err, distinct(out.rejected))
	}
	copied := n.printed(name)
	for _, row := range scanned {
		id := row[0].(int64)
		if column := n.column[id]; model.Key(copied[id]) != model.Key(row[column]) {
			t.Errorf("sink: %s %.150s was stored as %.150s", n.columns[column].ddl, model.Text(row[column]), model.Text(copied[id]))
		}
	}
}

// notAPrimaryKey matches the types, and their domains, that have an equality but no index for a primary key.
var notAPrimaryKey = regexp.MustCompile(`(tiny|medium|long|^)(text|blob)$|\b(box|circle|line|lseg|path|xid|cid)\b`)

// checkPrimaryKeys uses some native types as the keys of sinks and scans.
func (n *nativeTable) checkPrimaryKeys(t *testing.T, g sample.Generator) {
	columns := slices.DeleteFunc(g.Perm(len(n.columns)), func(i int) bool {
		return i == 0 || n.columns[i].noLookup || notAPrimaryKey.MatchString(n.columns[i].ddl)
	})
	if *nightlySeeds == 0 {
		columns = columns[:4]
	}
	for i, column := range columns {
		c := n.columns[column]
		texts := []model.Value{"0", "0000", "1", " 2 ", "+3", "4.0", "5e0", "6 ", "7.25", "a", "B  ", "(", "2024-2-9", "2024-02-09 10:11:12.56"}
		for _, value := range c.values[:min(len(c.values), 12)] {
			if value[0] == '\'' {
				texts = append(texts, strings.ReplaceAll(value[1:len(value)-1], "''", "'"))
			}
		}
		n.checkDeletes(t, c, text, texts)
		if wider, ok := widerTypes[n.typeOf(column).Kind]; ok {
			n.checkDeletes(t, c, wider, g.Values(wider, false))
		}
		if kind := n.typeOf(column); *nightlySeeds > 0 && (kind.Exact() || strings.HasPrefix(c.ddl, "bit(") && n.kind == "mysql") {
			for _, other := range []model.Type{bigint, double, decimalType(12, 2)} {
				n.checkDeletes(t, c, other, g.Values(other, false))
			}
		}
		if *nightlySeeds > 0 && i < 10 && !strings.Contains(c.values[0], toasted) { // an index has no room for such a value
			n.checkPages(t, g, column)
		}
	}
}

// widerTypes have values that a column of each kind rounds.
var widerTypes = map[model.Kind]model.Type{
	model.Int: decimalType(12, 2), model.Decimal: decimalType(14, 8), model.Float: double, model.Double: double, model.Bytes: model.Of(model.Bytes),
	model.Time: {Kind: model.Time, Precision: 6}, model.Timestamp: {Kind: model.Timestamp, Precision: 6}, model.TimestampLTZ: {Kind: model.TimestampLTZ, Precision: 6},
}

// checkDeletes writes keys of another type. The database normalizes them or rejects them, and the same keys must delete the rows.
func (n *nativeTable) checkDeletes(t *testing.T, c nativeColumn, typ model.Type, keys []model.Value) {
	name, tb := uniqueName(), table{weir: []model.Type{bigint, typ}}
	rows := mapSlice(keys, func(id int, key model.Value) model.Row { return model.Row{int64(id), key} })
	n.run("CREATE TABLE " + name + " (c0 bigint, c1 " + strings.TrimSuffix(c.ddl, " NULL") + " PRIMARY KEY)")
	sink := n.with(options{"table": name, "key": "c1"})
	written, deleted := sink.write(t, tb.schema(), batch.Insert, rows), sink.write(t, tb.schema(), batch.Delete, rows)
	if left := n.run("SELECT c0 FROM " + name); written.err != nil || deleted.err != nil || len(left) > 0 {
		ids := mapSlice(left, func(_ int, row []*string) model.Value { return keys[sample.Parse(bigint, *row[0]).(int64)] })
		t.Errorf("sink: the %s keys %.300s of a %s were not deleted: %v %v %.300q", typ, model.Text(model.Row(ids)), c.ddl, written.err, deleted.err, distinct(deleted.rejected))
	}
}

// checkPages scans a table or a view that is ordered by a column, with so many rows that it takes several fetches.
func (n *nativeTable) checkPages(t *testing.T, g sample.Generator, column int) {
	name, c, source := uniqueName(), columnName(column), n.options["table"]
	n.run(fmt.Sprintf("CREATE TABLE %s (c0 bigint, c1 %s, PRIMARY KEY (c1, c0))", name, strings.TrimSuffix(n.columns[column].ddl, " NULL")))
	n.run(fmt.Sprintf("INSERT INTO %s SELECT a.c0 * 10000 + b.c0, a.%s FROM (SELECT c0, %[2]s FROM %s WHERE %[2]s IS NOT NULL ORDER BY c0 LIMIT 15) a, %[3]s b WHERE b.c0 < 900", name, c, source))
	if g.OneIn(2) {
		n.run(fmt.Sprintf("CREATE VIEW %s_view AS SELECT * FROM %[1]s", name))
		name += "_view"
	}
	e := n.with(options{"table": name, "key": "c1;c0", "splits": sample.Pick(g, "1", "3")})
	e.restarts = true
	out := e.read(t, must(schema.New(n.schema.Fields[0], schema.Field{Name: "c1", Type: n.schema.Fields[column].Type})), untilEnd)
	ids := map[model.Value]bool{}
	for _, row := range out.rows {
		ids[row[0]] = true
	}
	if want := *n.run("SELECT count(*) FROM " + name)[0][0]; out.err != nil || len(ids) != len(out.rows) || fmt.Sprint(len(ids)+len(out.rejected)) != want {
		t.Errorf("scan of %v by %s: of %s rows, %d arrived with %d IDs, and %d were rejected: %v", e.options, n.columns[column].ddl, want, len(out.rows), len(ids), len(out.rejected), out.err)
	}
}
