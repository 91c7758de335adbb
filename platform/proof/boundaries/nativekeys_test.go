package boundaries

import (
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

// notAPrimaryKey matches the types that have an equality, but no index for a primary key. An invalid regclass fails like a missing table.
var notAPrimaryKey = regexp.MustCompile(`text$|blob$|^(box|circle|line|lseg|path|xid|cid|regclass)$`)

// checkStringKeys writes strings to key columns of native types. The database normalizes them or rejects them, and
// the same strings must delete the rows.
func (n *nativeTable) checkStringKeys(t *testing.T, g sample.Generator) {
	s := schema.MustParse("c0:int64,c1:utf8")
	candidates := slices.DeleteFunc(slices.Clone(n.columns[1:]), func(c nativeColumn) bool { return c.noLookup || notAPrimaryKey.MatchString(c.ddl) })
	tables := len(candidates)
	if n.kind == "postgres" && *nightlySeeds == 0 { // its connections are slow to open
		tables = 8
	}
	for _, i := range g.Perm(len(candidates))[:tables] {
		c, name := candidates[i], uniqueName()
		texts := []string{"1", " 2 ", "+3", "4.0", "5e0", "6 ", "a", "B  ", "(", "2024-2-9"}
		for _, value := range c.values[:min(len(c.values), 12)] {
			if value[0] == '\'' {
				texts = append(texts, strings.ReplaceAll(value[1:len(value)-1], "''", "'"))
			}
		}
		rows := mapSlice(slices.Compact(slices.Sorted(slices.Values(texts))), func(id int, text string) model.Row { return model.Row{int64(id), text} })
		n.run("CREATE TABLE " + name + " (c0 bigint, c1 " + strings.TrimSuffix(c.ddl, " NULL") + " PRIMARY KEY)")
		sink := n.with(options{"table": name, "key": "c1"})
		written, deleted := sink.write(t, s, batch.Insert, rows), sink.write(t, s, batch.Delete, rows)
		if left := n.run("SELECT c0 FROM " + name); written.err != nil || len(left) > 0 {
			ids := mapSlice(left, func(_ int, row []*string) model.Value { return rows[sample.Parse(bigint, *row[0]).(int64)][1] })
			t.Errorf("sink: the %s keys %q were not deleted: %v %v %q", c.ddl, ids, written.err, deleted.err, distinct(deleted.rejected))
		}
	}
}
