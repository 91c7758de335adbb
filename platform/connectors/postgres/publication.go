package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// Sources that read the same table share a publication. The comment of a publication that Weir created
// lists the slots that use it, so that it can be dropped with the last one.
const (
	usersPrefix = "Created by Weir for the replication slots:"
	// lockPublications serializes changes to these lists. The key is "weir" in ASCII.
	lockPublications = "SELECT pg_advisory_xact_lock(2003134834)"
)

// publicationState identifies a publication's definition. Changes are decoded with the definition that
// was in effect when they were written, so a definition that was altered and restored may have lost some.
type publicationState struct {
	Name    string `json:"name"`
	Version string `json:"version"` // OID and xmin of the pg_publication row
	Owner   string `json:"owner"`
	Member  string `json:"member,omitempty"` // OID of the table's pg_publication_rel row
}

// publication is a publication as it applies to one table.
type publication struct {
	publicationState
	hasTable  bool
	allRows   bool // it publishes INSERT, UPDATE and DELETE
	truncates bool
	comment   string
	owned     bool

	// These require PostgreSQL 15.
	Columns   []string
	RowFilter string
	// generated reports whether it publishes generated columns (PostgreSQL 18).
	generated bool
}

// publicationQuery returns the query of a survey that publicationFrom reads. It avoids the view pg_publication_tables, which
// lists and locks all tables of the publication.
func publicationQuery(c *pgconn.PgConn) string {
	wholly, columns, filter := "p.puballtables", "NULL::json", "NULL::text"
	if majorVersion(c) >= 15 {
		wholly += " OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = p.oid AND pnnspid = c.relnamespace)"
		columns = "(SELECT json_agg(attname) FROM pg_attribute WHERE attrelid = m.prrelid AND attnum = ANY (m.prattrs))"
		filter = "CASE WHEN NOT (" + wholly + ") THEN pg_get_expr(m.prqual, m.prrelid) END"
	}
	// From PostgreSQL 19 on, the tables that a publication for all tables lists are its exceptions.
	const member = "EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid AND (prrelid = c.oid OR p.puballtables AND prrelid IN (SELECT relid FROM pg_partition_ancestors(c.oid))))"
	listed := "(CASE WHEN p.puballtables THEN NOT " + member + " ELSE " + wholly + " OR " + member + " END)"
	viaParent := "(c.relispartition AND EXISTS (SELECT FROM pg_partition_ancestors(" + tableOID + ") AS a JOIN pg_class AS c ON c.oid = a.relid WHERE c.oid <> " + tableOID + " AND " + listed + "))"
	return "SELECT p.oid::text || '/' || p.xmin::text, p.pubowner::text, m.oid::text, p.pubinsert AND p.pubupdate AND p.pubdelete, p.pubtruncate, " +
		"obj_description(p.oid, 'pg_publication'), pg_has_role(p.pubowner, 'USAGE'), to_jsonb(p) ->> 'pubgencols', " +
		"CASE WHEN to_jsonb(p) ->> 'pubviaroot' = 'true' THEN " + listed + " AND NOT " + viaParent + " ELSE c.relkind = 'r' AND (" + listed + " OR " + viaParent + ") END, " + columns + ", " + filter +
		" FROM pg_publication AS p JOIN pg_class AS c ON c.oid = " + tableOID + " LEFT JOIN pg_publication_rel AS m ON m.prpubid = p.oid AND m.prrelid = c.oid WHERE p.pubname = " + publicationName + "::name"
}

// publicationFrom reads the result of publicationQuery. It returns nil if the publication does not exist.
func publicationFrom(name string, rows textRows) (p *publication, err error) {
	for _, v := range rows {
		p = &publication{publicationState: publicationState{Name: name, Version: string(v[0]), Owner: string(v[1]), Member: string(v[2])}, RowFilter: string(v[10])}
		p.allRows, p.truncates, p.comment, p.owned, p.hasTable = isTrue(v[3]), isTrue(v[4]), string(v[5]), isTrue(v[6]), isTrue(v[8])
		if p.generated = string(v[7]) == "s" || v[7] != nil && v[9] != nil; v[9] != nil {
			err = json.Unmarshal(v[9], &p.Columns)
		}
	}
	return p, err
}

// findPublications looks up a publication as it applies to each of some tables.
func findPublications(ctx context.Context, c *pgconn.PgConn, name string, tables ...Name) ([]*publication, error) {
	found, _, err := survey{tables: tables, publications: slices.Repeat([]string{name}, len(tables)), queries: []string{publicationQuery(c)}}.run(ctx, c)
	out := make([]*publication, len(tables))
	for i := 0; err == nil && i < len(tables); i++ {
		if out[i], err = publicationFrom(name, found[i].results[0]); found[i].oid == "" {
			err = errAltering
		}
	}
	return out, err
}

// findPublication looks a publication up and reports whether it exists.
func findPublication(ctx context.Context, c *pgconn.PgConn, name string, t *table) (p publication, found bool, err error) {
	all, err := findPublications(ctx, c, name, t.requested)
	if err != nil || all[0] == nil {
		return p, false, err
	}
	return *all[0], true, nil
}

func isTrue(text []byte) bool { return string(text) == "t" }

// check rejects a publication that omits changes to the given columns.
func (p *publication) check(t *table, columns, key []string) error {
	name := quote(p.Name)
	switch {
	case !p.hasTable && t.relation == 'p':
		return connector.Permanentf(nil, "publication %s does not contain the table, or publishes its partitions separately; add the table, and run ALTER PUBLICATION %s SET (publish_via_partition_root = true)", p.Name, name)
	case !p.hasTable:
		return connector.Permanentf(nil, "publication %s does not contain the table; run ALTER PUBLICATION %s ADD TABLE %s", p.Name, name, t.name)
	case !p.allRows:
		return connector.Permanentf(nil, "publication %s does not publish all operations; run ALTER PUBLICATION %s SET (publish = 'insert, update, delete, truncate')", p.Name, name)
	case p.RowFilter != "":
		return connector.Permanentf(nil, "publication %s has the row filter %s, so changes to other rows would be missed; use a publication without a row filter, and filter in the query", p.Name, p.RowFilter)
	}
	for _, c := range t.columns {
		listed := p.Columns == nil || slices.Contains(p.Columns, c.name)
		switch {
		case !slices.Contains(columns, c.name), c.made && len(key) > 0 && !slices.Contains(key, c.name):
		case c.made && (!p.generated || !listed):
			return connector.Permanentf(nil, "column %s of table %s is a generated column, which logical replication does not publish, so it cannot identify rows; add a primary key without it", c.name, t.name)
		case !listed:
			return connector.Permanentf(nil, "the column list of publication %s omits column %s of table %s; add the column to the publication or remove it from the source", p.Name, c.name, t.name)
		}
	}
	return nil
}

func (r *tableReader) checkPublication(p *publication) error {
	p.allRows = p.allRows || r.insertsOnly
	return p.check(r.table, r.cfg.Schema.Names(), r.cfg.Key)
}

// differs reports whether the definition has changed since an earlier state.
func (p publicationState) differs(old publicationState) bool {
	oid, _, _ := strings.Cut(p.Version, "/")
	ownerChanged := p.Owner != old.Owner && strings.HasPrefix(old.Version, oid+"/")
	return p.Name == old.Name && (p.Member != old.Member || p.Version != old.Version && !ownerChanged)
}

// publish chooses the publication of the table and makes sure that it contains the table.
//
// A slot cannot decode WAL from before the creation of a publication that it is asked for. The tables of a shared slot
// therefore use one publication, to which more can be added. A user who may not publish a table depends on the
// publication that its owner has created under the default name.
func (r *tableReader) publish(ctx context.Context) error {
	name := r.preferredPublication()
	if err := r.publishIn(ctx, name); codeOf(err) != noRight || r.at.Catalog != nil || name == r.cfg.Publication {
		return err
	}
	return r.publishIn(ctx, r.cfg.Publication)
}

func (r *tableReader) preferredPublication() string {
	switch {
	case !r.log.Shared || !r.cfg.DefaultPublication:
		return r.cfg.Publication
	case r.at.Catalog != nil:
		return r.at.Catalog.Publication.Name
	}
	if other, ok := r.log.Find((*tableReader).hasSharedPublication); ok {
		return other.at.Catalog.Publication.Name // it is not named after the slot if the state comes from a savepoint
	}
	return cmp.Or(r.log.source.own, r.log.slot) // a user's publication can have the name of a named slot
}

func (r *tableReader) hasSharedPublication() bool {
	return r.at.Catalog != nil && r.at.Catalog.Publication.Name != r.cfg.Publication
}

// publications returns the publications to stream, quoted and separated by commas. The publication of an added table
// may be newer than the position, so it is omitted until the table's snapshot starts.
func (l *logReader) publications() string {
	onlyAdded := !l.Any(func(r *tableReader) bool { return !r.at.Added })
	var names []string
	for _, r := range l.Tables {
		if (!r.at.Added || onlyAdded) && !slices.Contains(names, r.publication) {
			names = append(names, r.publication)
		}
	}
	slices.Sort(names)
	return quoteAll(names)
}

// publishIn makes sure that a publication contains the table, without making writes to the table fail.
func (r *tableReader) publishIn(ctx context.Context, name string) error {
	err := r.tryPublish(ctx, name)
	if !errors.Is(err, errUnidentified) {
		return err
	}
	if err := r.identifyPartitions(ctx, r.log.side); err != nil {
		return err
	}
	return r.tryPublish(ctx, name)
}

// tryPublish creates a publication if it is missing, and registers the slot as one of its users.
// A preview creates a private publication instead.
func (r *tableReader) tryPublish(ctx context.Context, name string) error {
	c, t := r.log.side, r.table
	return inTransaction(ctx, c, beginWrite+"; "+lockPublications, func() error {
		r.publication = name
		p, found, err := findPublication(ctx, c, r.publication, t)
		if err != nil {
			return err
		}
		if !found {
			if own := r.log.source.own; r.cfg.Passing && own != "" {
				r.publication = own
			}
			if p, found, err = findPublication(ctx, c, r.publication, t); err == nil && !found {
				err = r.cfg.Server.createPublication(ctx, c, r.publication, name, t, r.log.Shared)
			}
			if err == nil && !found {
				err = r.protectWriters(ctx, c)
			}
			if err == nil {
				p, _, err = findPublication(ctx, c, r.publication, t)
			}
			if err != nil {
				return err
			}
			p.comment = usersPrefix
		}
		users, managed := strings.CutPrefix(p.comment, usersPrefix)
		if replaced := r.at.Table != "" && r.at.Table != t.oid; !p.hasTable && p.owned && (managed || replaced) {
			if err := run(ctx, c, "ALTER PUBLICATION "+quote(r.publication)+" ADD TABLE "+t.name); err != nil {
				return err
			}
			if err := r.protectWriters(ctx, c); err != nil {
				return err
			}
			if p, _, err = findPublication(ctx, c, r.publication, t); err != nil {
				return err
			}
			if !p.hasTable {
				return errPublishedAsParent(p.Name, t)
			}
		}
		if err := r.checkPublication(&p); err != nil {
			return err
		}
		slots := strings.Fields(users)
		if !managed || !p.owned || r.cfg.Passing || slices.Contains(slots, r.log.slot) {
			return nil
		}
		return setUsers(ctx, c, r.publication, append(slots, r.log.slot))
	})
}

func setUsers(ctx context.Context, c *pgconn.PgConn, publication string, slots []string) error {
	comment := usersPrefix + " " + strings.Join(slots, " ")
	return run(ctx, c, "COMMENT ON PUBLICATION "+quote(publication)+" IS '"+strings.ReplaceAll(comment, "'", "''")+"'")
}

// createPublication creates a publication. Without the privilege, the error shows how to create the configured one.
func (s *Server) createPublication(ctx context.Context, c *pgconn.PgConn, publication, configured string, t *table, shared bool) error {
	create := func(name string) string {
		command := fmt.Sprintf("CREATE PUBLICATION %s FOR TABLE %s", quote(name), t.name)
		var options []string
		if t.relation == 'p' || shared { // a partitioned table may be added later
			options = append(options, "publish_via_partition_root = true")
		}
		if majorVersion(c) >= publishesGeneratedFrom {
			options = append(options, "publish_generated_columns = stored")
		}
		if options != nil {
			command += " WITH (" + strings.Join(options, ", ") + ")"
		}
		return command
	}
	switch err := run(ctx, c, create(publication)); codeOf(err) {
	case alreadyAnObject: // the next attempt finds it
		return &connector.Fault{Text: fmt.Sprintf("publication %s was created concurrently", publication), Err: err}
	case noRight:
		return connector.Permanentf(err, "user %q cannot create a publication: %v; have the table's owner run: %s", s.User, err, create(configured))
	default:
		return s.explain(err)
	}
}

// dropPublication drops a publication if it exists.
func (s *Server) dropPublication(ctx context.Context, publication string) error {
	c, err := s.connect(ctx, nil)
	if err != nil {
		return err
	}
	defer hangUp(c)
	_, err = query(ctx, c, "DROP PUBLICATION IF EXISTS "+quote(publication))
	return s.explain(err)
}

// releasePublications removes a dropped slot from the publications that list it, and drops those without users.
// A slot of Weir that no publication lists may use any of them, so they are kept while there is one.
func (s *Server) releasePublications(ctx context.Context, slot string) error {
	c, err := s.connect(ctx, nil)
	if err != nil {
		return err
	}
	defer hangUp(c)
	return s.explain(inTransaction(ctx, c, beginWrite+"; "+lockPublications, func() error {
		unlisted, err := query(ctx, c, "SELECT slot_name FROM pg_replication_slots WHERE database = current_database() AND starts_with(slot_name, 'weir_') AND NOT temporary AND NOT EXISTS "+
			"(SELECT FROM pg_publication AS p WHERE slot_name::text = ANY (string_to_array(obj_description(p.oid, 'pg_publication'), ' ')))")
		if err != nil {
			return err
		}
		rows, err := query(ctx, c, "SELECT pubname, obj_description(oid, 'pg_publication') FROM pg_publication WHERE starts_with(obj_description(oid, 'pg_publication'), $1) AND pg_has_role(pubowner, 'USAGE')", usersPrefix)
		for i := 0; err == nil && i < len(rows); i++ {
			name, users := string(rows[i][0]), strings.Fields(string(rows[i][1][len(usersPrefix):]))
			others := slices.DeleteFunc(slices.Clone(users), func(user string) bool { return user == slot })
			switch {
			case len(others) == 0 && len(unlisted) == 0:
				err = run(ctx, c, "DROP PUBLICATION "+quote(name))
			case len(others) < len(users):
				err = setUsers(ctx, c, name, others)
			}
		}
		return err
	}))
}
