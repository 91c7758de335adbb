package sqlfile

import (
	"github.com/weirstream/weir/platform/plan/sql/query"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
)

// warnAboutSeparateSnapshots warns if a query scans several tables of one database, because each scan has its own transaction.
func (r *reader) warnAboutSeparateSnapshots(plan *query.Relation, at syntax.Node) {
	first := map[[4]string]*table{} // by database
	visited := map[*query.Relation]bool{}
	for pending := []*query.Relation{plan}; len(pending) > 0; pending = pending[1:] {
		next := pending[0]
		if visited[next] {
			continue
		}
		visited[next], pending = true, append(pending, next.Op.Inputs()...)
		t := scannedDatabaseTable(next)
		if _, adHoc := r.topics.(StateCatalog); t == nil || adHoc && t.connector.Catalog.SharesSnapshots {
			continue
		}
		database := [4]string{t.with["url"], t.with["hostname"], t.with["port"], t.with["database"]}
		if other := first[database]; other != nil && other != t {
			r.warnWithNote(at, "tables "+other.Name+" and "+t.Name+" are read from separate snapshots, so the result can contain part of a concurrent transaction",
				"for a consistent result, create a materialized view over the tables of a catalog")
			return
		}
		first[database] = t
	}
}

// scannedDatabaseTable returns the table that a plan node reads with a bounded database source, or nil.
func scannedDatabaseTable(plan *query.Relation) *table {
	if scan, ok := plan.Op.(*query.Scan); ok {
		if t, ok := scan.Table.Source.(*table); ok && t.connector != nil && t.connector.Catalog != nil {
			return t
		}
	}
	return nil
}
