package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirror"
	"github.com/weirstream/weir/platform/record/connector"
)

var mirrorSourceSpec = connector.Spec{
	Kind: "postgres-mirror source",
	Doc:  "Reads the rows, changes and definitions of all tables of a schema through one replication slot.",
	Fields: slices.Concat(address.Fields(), mirror.SourceFields, []connector.Field{{Name: "publication", Type: connector.Text, Role: connector.RoleTuning, Public: true,
		Doc: "An existing publication that contains the tables, for a standby or a user who does not own them. By default, Weir maintains a publication."}}),
}

var mirrorSource = func() *connector.SourceKind {
	kind := mirror.SourceKind(mirrorSourceSpec, address, func(s database.Server, o *mirror.SourceOptions) mirror.Database {
		leader := NewCapture(CaptureConfig{Server: Server{s}, Start: Initial, OnDataLost: o.OnDataLost, Publication: o.Values.Text("publication")})
		leader.mirrored = true
		return &mirroredSchema{options: o, leader: leader, server: &leader.cfg.Server}
	})
	kind.Capabilities.Consumes, kind.Forget, kind.RetainedWAL = true, forgetCapture, retainedWAL
	return kind
}()

// mirroredSchema implements mirror.Database.
type mirroredSchema struct {
	options *mirror.SourceOptions
	leader  *Capture // has no table, but owns the slot
	server  *Server
	conn    *pgconn.PgConn
}

// schemaTables lists the tables of a schema with a hash of their definitions. The tables of extensions are not user data.
const schemaTables = "SELECT relname, left(md5(concat_ws('/', c.oid, relreplident, relpersistence, relowner, relacl, relrowsecurity, CASE WHEN $2 THEN " + rulesOf + " END, " +
	"(SELECT string_agg(concat_ws(':', attnum, attname, atttypid, atttypmod, " + generationOID + "), ',' ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0), " +
	"(SELECT string_agg(concat_ws(':', indkey, indisprimary, indisreplident), ',' ORDER BY indexrelid) FROM pg_index WHERE indrelid = c.oid AND (indisprimary OR indisreplident)), " +
	"(SELECT string_agg(confrelid::text, ',' ORDER BY oid) FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f'))), 16) " +
	"FROM pg_namespace AS n LEFT JOIN pg_class AS c ON relnamespace = n.oid AND relkind IN ('r', 'p') AND NOT relispartition AND " +
	"NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e' OFFSET 0) WHERE nspname = $1"

// hasRules reports whether the destination can use mirror.Rules.
func (m *mirroredSchema) hasRules() bool { return m.options.Types == mirror.NativeTypes }

func (m *mirroredSchema) List(ctx context.Context) (_ map[string]string, err error) {
	if m.conn, err = m.server.reuse(ctx, m.conn); err != nil {
		return nil, err
	}
	rows, err := query(ctx, m.conn, schemaTables, m.options.Schema, strconv.FormatBool(m.hasRules()))
	if err == nil && len(rows) == 0 {
		err = connector.Permanentf(nil, "schema %q does not exist in database %q; names are case-sensitive", m.options.Schema, m.server.Database)
	}
	listed := map[string]string{}
	for _, v := range rows {
		if v[0] != nil {
			listed[string(v[0])] = string(v[1])
		}
	}
	return listed, m.server.explain(err)
}

const (
	tableAccess  = "SELECT has_table_privilege(oid, 'SELECT'), relpersistence = 'p' FROM pg_class WHERE oid = " + tableOID
	tableParents = "WITH RECURSIVE tree(oid) AS (SELECT " + tableOID + " UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid) " +
		"SELECT DISTINCT p.relname FROM pg_constraint JOIN pg_class AS p ON p.oid = confrelid WHERE conrelid = ANY (ARRAY(TABLE tree)) AND p.relnamespace = connamespace ORDER BY 1"
)

func (m *mirroredSchema) Describe(ctx context.Context, tables []mirror.Member) (map[string]mirror.Found, error) {
	s := survey{queries: slices.Concat(describeQueries, []string{tableAccess, tableParents, tableRules}), locks: omitSizes}
	for _, t := range tables {
		s.tables = append(s.tables, database.Qualify(m.options.Schema, t.Name))
	}
	results, _, err := s.run(ctx, m.conn)
	if err != nil {
		return nil, m.server.explain(err)
	}
	out := map[string]mirror.Found{}
	for i, result := range results {
		t, err := m.server.tableFrom(s.tables[i], result)
		if errors.Is(err, errNoTable) {
			continue
		} else if err != nil {
			return nil, err
		}
		found, more := m.define(tables[i].Name, t), result.results[len(describeQueries):]
		for _, v := range more[1] {
			found.Parents = append(found.Parents, string(v[0]))
		}
		if m.hasRules() {
			if err := json.Unmarshal(more[2][0][0], &found.Rules); err != nil {
				return nil, err
			}
		}
		switch err := t.checkIdentity(found.Key); {
		case !isTrue(more[0][0][0]):
			found.Problem = fmt.Sprintf("user %q cannot read the table; run GRANT SELECT ON %s TO %s", m.server.User, t.name, quote(m.server.User))
		case !isTrue(more[0][0][1]):
			found.Problem = "the table is unlogged, so its changes are not written to the WAL"
		case len(t.columns) == 0:
			found.Problem = "the table has no columns"
		case err != nil:
			found.Problem = err.Error()
		}
		out[found.Name] = found
	}
	return out, nil
}

// unpublishOthers removes the tables that are not being read from the mirror's own publication. PostgreSQL rejects the
// application's updates and deletes if such a table has lost its replica identity.
func (m *mirroredSchema) unpublishOthers(ctx context.Context, members []mirror.Member) {
	publication, names := slotOf(m.options.Owner), make([]string, len(members))
	for i := range members {
		names[i] = members[i].Name
	}
	others, err := query(ctx, m.conn, "SELECT prrelid::regclass FROM pg_publication AS p JOIN pg_publication_rel ON prpubid = p.oid JOIN pg_class AS c ON c.oid = prrelid "+
		"WHERE pubname = $1 AND (relname <> ALL ($2::name[]) OR relnamespace <> to_regnamespace($3))", publication, string(arrayText(names)), quote(m.options.Schema))
	for _, v := range others { // the timeout is long enough to cancel an autovacuum
		_, failed := executeAll(ctx, m.conn, readCommitted, statement{sql: "SET LOCAL lock_timeout = '2s'"}, statement{sql: "ALTER PUBLICATION " + quote(publication) + " DROP TABLE " + string(v[0])})
		err = cmp.Or(err, failed)
	}
	if err != nil {
		m.server.Log.Warn("cannot remove tables that are no longer mirrored from the publication", "publication", publication, "error", err)
	}
}

// firstUserOID is the lowest OID of an object that is not built in.
const firstUserOID = 16384

func (m *mirroredSchema) define(name string, t *table) mirror.Found {
	found := mirror.Found{Table: mirror.Table{Name: name, Dialect: "postgres"}, Origin: t.oid}
	key := t.keyNumbers()
	for i := range t.columns {
		c := &t.columns[i]
		typ, custom := m.options.ValueType(inferType(c.kind, c)), c.kind.oid >= firstUserOID
		if c.anyScale || custom {
			typ = schema.Of(schema.Utf8).Null()
		}
		if slices.Contains(key, c.number) {
			found.Key, typ.Nullable = append(found.Key, c.name), false
		}
		found.Columns = append(found.Columns, mirror.Column{Name: c.name, Type: typ.String(), Native: c.underlying, Custom: custom, Generation: c.generation})
		found.Numbers = append(found.Numbers, c.number)
	}
	return found
}

func (m *mirroredSchema) OpenLog(ctx context.Context, members []mirror.Member) (_ connector.LogReader, err error) {
	m.leader.Own(m.options.Owner)
	m.unpublishOthers(ctx, members)
	tables := make([]connector.LogTable, len(members))
	for i, t := range members {
		cfg := m.leader.cfg
		cfg.Table, cfg.Key, cfg.ExactFloats, cfg.ExactNumbers = database.Qualify(m.options.Schema, t.Name), t.Key, true, true
		cfg.DefaultPublication, cfg.Publication = cfg.Publication == "", cmp.Or(cfg.Publication, cfg.Slot)
		cfg.onAlter, cfg.rules, cfg.member = t.OnAlter, t.Rules, t
		if cfg.Schema, err = t.Schema(); err != nil {
			return nil, &cdc.TableError{Table: i, Err: connector.InvalidConfig(err)}
		}
		tables[i] = connector.LogTable{Source: &Capture{cfg: cfg, Requests: cdc.Requests{Latest: t.Requested}}, After: t.After}
	}
	return m.leader.OpenLog(ctx, tables)
}

func (m *mirroredSchema) Inform(ctx context.Context, log connector.Position) error {
	return m.leader.Inform(ctx, map[string]connector.Position{changesSplit: log})
}

func (m *mirroredSchema) Release(ctx context.Context) error {
	m.unpublishOthers(ctx, nil)
	return m.server.dropSlot(ctx, slotOf(m.options.Owner))
}

func (m *mirroredSchema) Close() { hangUp(m.conn) }
