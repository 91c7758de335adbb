package pgwire

import (
	"slices"
	"strconv"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/service/query"
)

// object is a topic, a table or a view, with the indexes that the system catalogs show for it.
type object struct {
	query.Relation
	oid     uint32
	indexes []*index // that of the key comes first

	columns []*weirv1.QueryColumn // see loadColumns
	loaded  bool
}

// index is an index of a materialized view, or the index that PostgreSQL would create for a primary key.
type index struct {
	name       string
	oid        uint32
	table      *object
	primary    bool
	columns    []string
	descending []bool
}

// The OIDs of indexes follow those of numberOf. The OID of a constraint is that of its index plus indexOIDs. All are below 2^31.
const (
	firstIndexOID = 16384 + 1<<30
	indexOIDs     = 1 << 28
)

// objects returns the objects of the namespace, ordered by name.
func (a *about) objects() []*object {
	if a.described == nil {
		a.described = objectsOf(a.server.options.Queries.Relations(a.ctx, a.namespace))
	}
	return a.described
}

// indexes returns the indexes of all objects.
func (a *about) indexes() (all []*index) {
	for _, o := range a.objects() {
		all = append(all, o.indexes...)
	}
	return all
}

// objectsOf assigns OIDs and the names of keys. Its result is not nil.
func objectsOf(relations []query.Relation) []*object {
	objects, names, oids := make([]*object, len(relations)), map[string]bool{}, map[uint32]bool{}
	for _, r := range relations {
		names[r.Name] = true
		for _, x := range r.Indexes {
			names[x.Name] = true
		}
	}
	for i, r := range relations {
		o := &object{Relation: r, oid: numberOf(r.Name)}
		if objects[i] = o; len(r.Key) > 0 {
			key := &index{name: r.Name + "_pkey", primary: true, columns: r.Key, descending: make([]bool, len(r.Key))}
			for n := 1; names[key.name]; n++ { // as PostgreSQL resolves a conflict
				key.name = r.Name + "_pkey" + strconv.Itoa(n)
			}
			o.indexes = append(o.indexes, key)
		}
		for _, x := range r.Indexes {
			secondary := &index{name: x.Name}
			for _, c := range x.Columns {
				secondary.columns, secondary.descending = append(secondary.columns, c.Name), append(secondary.descending, c.Descending)
			}
			o.indexes = append(o.indexes, secondary)
		}
		for _, x := range o.indexes {
			n := numberOf(r.Name+"."+x.name) % indexOIDs // pipeline files can repeat the name of an index
			for oids[n] {
				n = (n + 1) % indexOIDs
			}
			x.table, x.oid, oids[n] = o, firstIndexOID+n, true
		}
	}
	return objects
}

// oidOf returns the OID of a table or an index, or 0 if none has the name.
func (a *about) oidOf(name string) uint32 {
	if slices.Contains(a.tables(), name) {
		return numberOf(name)
	}
	for _, x := range a.indexes() {
		if x.name == name {
			return x.oid
		}
	}
	return 0
}

// loadColumns is like Columns, but loads the columns only once.
func (o *object) loadColumns() []*weirv1.QueryColumn {
	if !o.loaded {
		o.columns, o.loaded = o.Columns(), true
	}
	return o.columns
}

// columnNumbers returns the positions of an index's columns in its table, from 1. It returns nil if the columns of the table
// are not known.
func (x *index) columnNumbers() (numbers []int) {
	columns := x.table.loadColumns()
	for _, name := range x.columns {
		at := slices.IndexFunc(columns, func(c *weirv1.QueryColumn) bool { return c.GetName() == name })
		if at < 0 {
			return nil
		}
		numbers = append(numbers, at+1)
	}
	return numbers
}

// isTable reports whether PostgreSQL's equivalent of the object is an ordinary table.
func (o *object) isTable() bool { return o.Kind == sqlfile.KindTable || o.Kind == sqlfile.KindTopic }

// notNull reports whether a column belongs to the key. The key of a view can be NULL, but Django rejects a model with a
// nullable primary key.
func (o *object) notNull(column string) bool { return slices.Contains(o.Key, column) }

// The OIDs of the access methods.
const (
	heapMethod  = 2
	btreeMethod = 403
)

// classRows returns the rows of pg_class.
func (a *about) classRows() (rows [][]any) {
	add := func(oid uint32, name, kind string, method int, indexed bool, identity string) {
		rules := kind == "v" || kind == "m"
		rows = append(rows, []any{oid, name, publicSchema, kind, 10, method, 0, 0, indexed, rules, false, false, false, false, true, 0, 0, 0, "p", identity, -1.0, 0, nil, nil, nil})
	}
	for _, o := range a.objects() {
		switch {
		case o.isTable():
			add(o.oid, o.Name, "r", heapMethod, len(o.indexes) > 0, "d")
		case o.Kind == sqlfile.KindView:
			add(o.oid, o.Name, "v", 0, false, "n")
		default:
			add(o.oid, o.Name, "m", heapMethod, len(o.indexes) > 0, "d")
		}
		for _, x := range o.indexes {
			add(x.oid, x.name, "i", btreeMethod, false, "n")
		}
	}
	return rows
}
