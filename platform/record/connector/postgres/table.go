package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/sqltype"
)

// quote writes a name so that it means itself.
func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func quoteAll(names []string) string { return database.QuoteAll(names, quote) }

// Name is a table name, optionally qualified with its schema.
type Name = database.Name

// kind is a type of the database.
type kind struct {
	oid      uint32 // of the type below a domain
	name     string
	category byte // as in pg_type: A array, B boolean, D times, N numbers, S texts, …
	elem     *kind
	// delimiter separates the values of an element type in an array. It is a comma except for a few types, such as box.
	delimiter byte
}

// The OIDs of the types that require special handling.
const (
	byteaOID     = 17
	int8OID      = 20
	bpcharOID    = 1042
	varcharOID   = 1043
	jsonOID      = 114
	moneyOID     = 790
	jsonbOID     = 3802
	dateOID      = 1082
	timeOID      = 1083
	timestampOID = 1114
	timestamptz  = 1184
)

func (k *kind) json() bool { return k.oid == jsonOID || k.oid == jsonbOID }

// fits tells whether a column of ours has a place for values of the type, or they for its values.
func (k *kind) fits(t *schema.Type) bool {
	switch {
	case t.Kind == schema.Utf8:
		return true
	case t.Kind == schema.Binary:
		return k.oid == byteaOID || k.category == 'S' || k.json()
	case t.Kind == schema.Bool:
		return k.category == 'B'
	case t.Kind.Integer(), t.Kind == schema.Float32, t.Kind == schema.Float64, t.Kind == schema.Decimal:
		return k.category == 'N' && k.oid != moneyOID
	case t.Kind == schema.Date32:
		return k.oid == dateOID
	case t.Kind == schema.Timestamp, t.Kind == schema.DateTime:
		return k.oid == timestamptz || k.oid == timestampOID
	case t.Kind == schema.Time:
		return k.oid == timeOID
	case t.Kind == schema.List && k.elem != nil:
		inner := t.Elem
		for inner.Kind == schema.List { // the database does not say how many dimensions an array has
			inner = inner.Elem
		}
		return k.elem.fits(inner)
	}
	return k.json()
}

// kindFields are what kindOf reads, of pg_type as t, joined with what is below it.
const kindFields = "CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.oid END::int8, " + baseTypeName + ", t.typcategory::text, " +
	"COALESCE(e.oid, 0)::int8, COALESCE(format_type(e.oid, -1), ''), COALESCE(e.typcategory::text || e.typdelim::text, '')"

// baseTypeName selects the type below all domains. Statements cast values to it, because a cast to a domain would truncate
// strings to the domain's length.
const baseTypeName = "(WITH RECURSIVE d (id, base) AS (SELECT t.oid, t.typbasetype UNION ALL SELECT p.oid, p.typbasetype FROM pg_type AS p JOIN d ON p.oid = d.base) " +
	"SELECT format_type(id, -1) FROM d WHERE base = 0)"

const kindJoins = "JOIN pg_type AS b ON b.oid = CASE WHEN t.typtype = 'd' THEN t.typbasetype ELSE t.oid END " +
	"LEFT JOIN pg_type AS e ON e.oid = b.typelem AND b.typcategory = 'A'"

func kindOf(v [][]byte) *kind {
	k := &kind{oid: number(v[0]), name: string(v[1]), category: v[2][0]}
	if elem := number(v[3]); elem != 0 {
		k.elem = &kind{oid: elem, name: string(v[4]), category: v[5][0], delimiter: v[5][1]}
	}
	return k
}

func number(text []byte) uint32 {
	n, _ := strconv.ParseUint(string(text), 10, 32) // the server's own
	return uint32(n)
}

// column is one of a table.
type column struct {
	name    string
	number  int // in the table
	kind    *kind
	needed  bool // it has no default and takes no NULL
	made    bool // the database makes its values
	ordered bool // by the database, unless somebody insists
	// declared is the type with its length or precision, such as numeric(6,1).
	declared string
	// anyScale is set for a numeric without a declared scale, whose values may have any number of decimal places.
	anyScale bool
	// looseEquality is set if different strings can be equal, as in citext or with a nondeterministic collation.
	looseEquality bool
	modifier      int // atttypmod; negative: none
	dimensions    int // as declared for an array
}

// table is one as the catalog has it.
type table struct {
	id         uint32
	oid        string // the same as text
	name       string // quoted
	relation   byte   // as in pg_class: r table, p of partitions, v view, …
	identity   byte   // d primary key, f whole rows, i an index, n nothing
	pages      int64  // that it has
	rows       int64  // about; 0: not known
	columns    []column
	unique     []index
	types      string // see typeList
	references []database.ForeignKey

	requested   Name // the name that was looked up, which may be unqualified
	inherited   bool // it has child tables that are not partitions
	rowSecurity bool // row-level security may hide rows from the user
}

// rowSecurityApplies is true unless the user bypasses row-level security on c or the policies allow every row.
const rowSecurityApplies = "row_security_active(c.oid) AND NOT COALESCE((SELECT bool_or(polpermissive AND pg_get_expr(polqual, polrelid) = 'true') AND bool_and(polpermissive) FROM pg_policy " +
	"WHERE polrelid = c.oid AND polcmd IN ('r', '*') AND EXISTS (SELECT FROM unnest(polroles) AS r WHERE CASE WHEN r = 0 THEN true ELSE pg_has_role(r, 'USAGE') END)), false)"

// index is one that keeps rows apart.
type index struct {
	columns  []int // by their numbers, sorted
	primary  bool
	identity bool // it is named by REPLICA IDENTITY
}

// describe looks a table up.
func (s *Server) describe(ctx context.Context, c *pgconn.PgConn, name Name) (*table, error) {
	quoted, err := name.Quoted(quote)
	if err != nil {
		return nil, database.Permanent(err, "%v", err)
	}
	rows, err := query(ctx, c, "SELECT c.oid::int8, c.relkind, c.relreplident, pg_relation_size(c.oid) / current_setting('block_size')::int8, "+
		"format('%I.%I', n.nspname, c.relname), GREATEST(c.reltuples, 0)::int8, c.relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid), "+rowSecurityApplies+
		", "+foreignKeysOf+", (SELECT "+typeList+" FROM pg_attribute WHERE attnum > 0 AND attrelid = c.oid)"+
		" FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace WHERE c.oid = to_regclass($1)", quoted)
	if err != nil {
		return nil, s.explain(err)
	}
	if len(rows) == 0 {
		return nil, database.Permanent(nil, "table %[2]s does not exist in database %[3]q at %[4]s, or user %[1]q has no access to it; names are case-sensitive", s.User, name, s.Database, s.Address())
	}
	t := &table{id: number(rows[0][0]), oid: string(rows[0][0]), relation: rows[0][1][0], identity: rows[0][2][0], name: string(rows[0][4])}
	t.inherited, t.rowSecurity = isTrue(rows[0][6]), isTrue(rows[0][7])
	t.types, t.requested = string(rows[0][9]), name
	if err := json.Unmarshal(rows[0][8], &t.references); err != nil {
		return nil, fmt.Errorf("cannot read the foreign keys of table %s: %w", t.name, err)
	}
	t.pages, _ = strconv.ParseInt(string(rows[0][3]), 10, 64)
	t.rows, _ = strconv.ParseInt(string(rows[0][5]), 10, 64)
	rows, err = query(ctx, c, "SELECT a.attname, a.attnum, a.attnotnull AND NOT a.atthasdef AND a.attidentity = '', a.attgenerated <> '', a.attidentity = 'a', "+
		"'numeric'::regtype IN (b.oid, e.oid) AND a.atttypmod < 0 AND t.typtypmod < 0, "+
		"b.typname = 'citext' OR EXISTS (SELECT FROM pg_collation WHERE oid = a.attcollation AND NOT collisdeterministic), GREATEST(a.atttypmod, t.typtypmod), a.attndims, format_type(a.atttypid, a.atttypmod), "+kindFields+
		" FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid "+kindJoins+" WHERE a.attrelid = $1::int8::oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum", t.oid)
	if err != nil {
		return nil, s.explain(err)
	}
	for _, v := range rows {
		t.columns = append(t.columns, column{name: string(v[0]), number: int(number(v[1])), needed: v[2][0] == 't', made: v[3][0] == 't', ordered: v[4][0] == 't', anyScale: isTrue(v[5]), looseEquality: isTrue(v[6]), declared: string(v[9]), kind: kindOf(v[10:])})
		added := &t.columns[len(t.columns)-1]
		added.modifier, _ = strconv.Atoi(string(v[7]))
		added.dimensions = int(number(v[8]))
	}
	rows, err = query(ctx, c, "SELECT indkey::text, indnkeyatts, indisprimary, indisreplident FROM pg_index "+
		"WHERE indrelid = $1::int8::oid AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL AND indexprs IS NULL", t.oid)
	if err != nil {
		return nil, s.explain(err)
	}
	for _, v := range rows {
		x := index{primary: v[2][0] == 't', identity: v[3][0] == 't'}
		for _, n := range strings.Fields(string(v[0]))[:number(v[1])] {
			x.columns = append(x.columns, int(number([]byte(n))))
		}
		slices.Sort(x.columns)
		t.unique = append(t.unique, x)
	}
	return t, nil
}

func (t *table) names() []string {
	names := make([]string, len(t.columns))
	for i, c := range t.columns {
		names[i] = c.name
	}
	return names
}

// find gives a column that has a place for values of a type.
func (t *table) find(f *schema.Field) (*column, error) {
	at := slices.IndexFunc(t.columns, func(c column) bool { return c.name == f.Name })
	if at < 0 {
		return nil, database.NoColumn(t.name, f.Name, t.names())
	}
	c := &t.columns[at]
	if !c.kind.fits(&f.Type) {
		return nil, database.Permanent(nil, "column %s has type %s in table %s, which is incompatible with the pipeline's type %s", f.Name, c.kind.name, t.name, sqltype.NameOf(f.Type))
	}
	return c, nil
}

// keyed tells whether an index keeps rows apart by these columns alone.
func (t *table) keyed(names []string) bool {
	var numbers []int
	for _, c := range t.columns {
		if slices.Contains(names, c.name) {
			numbers = append(numbers, c.number)
		}
	}
	return slices.ContainsFunc(t.unique, func(x index) bool { return slices.Equal(x.columns, numbers) })
}
