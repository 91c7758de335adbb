package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// PostgreSQL rejects every UPDATE and DELETE of a published partition that has no replica identity, and a partition does
// not inherit the identity of its parent. Before the source publishes a table, it therefore gives such partitions the
// identity FULL, which costs nothing for inserts. See ADR 122.

// unidentifiedLeaves lists the leaf partitions without a replica identity. It takes no locks.
const unidentifiedLeaves = "WITH RECURSIVE tree(oid) AS (SELECT $1::int8::oid UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid) " +
	"SELECT c.oid::regclass::text FROM tree JOIN pg_class AS c USING (oid) WHERE relkind = 'r' AND relreplident <> 'f' AND NOT EXISTS " +
	"(SELECT FROM pg_index WHERE indrelid = c.oid AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END) ORDER BY 1"

// identityLockTimeout limits how long the application's statements queue behind a change of the replica identity.
const identityLockTimeout = "100ms"

// errUnidentified rolls back the publication of a table.
var errUnidentified = errors.New("a partition has no replica identity")

// unidentifiedPartitions returns the quoted names of the partitions of t that have no replica identity.
func unidentifiedPartitions(ctx context.Context, c *pgconn.PgConn, t *table) (names []string, err error) {
	if t.relation != 'p' {
		return nil, nil
	}
	rows, err := query(ctx, c, unidentifiedLeaves, t.oid)
	for _, v := range rows {
		names = append(names, string(v[0]))
	}
	return names, err
}

func describeUnidentified(t *table, names []string) string {
	text := fmt.Sprintf("partition %s has no replica identity, so PostgreSQL rejects its UPDATE and DELETE statements while table %s is published; run ALTER TABLE %[1]s REPLICA IDENTITY FULL", names[0], t.name)
	if len(names) > 1 {
		text += fmt.Sprintf(", and the same for the other partitions without one (%d)", len(names)-1)
	}
	return text
}

// protectWriters runs in the transaction that publishes the table, and returns errUnidentified if committing it would
// make writes fail. A preview alters no table. Its private publication is limited to inserts instead.
func (r *tableReader) protectWriters(ctx context.Context, c *pgconn.PgConn) error {
	if err := checkGeneratedIdentity(ctx, c, r.publication, r.table); err != nil {
		return err
	}
	names, err := unidentifiedPartitions(ctx, c, r.table)
	switch {
	case err != nil || len(names) == 0:
		return err
	case !r.cfg.Passing:
		return errUnidentified
	case r.publication != r.log.source.own:
		return connector.Permanentf(nil, "%s", describeUnidentified(r.table, names))
	}
	r.insertsOnly = true
	return run(ctx, c, "ALTER PUBLICATION "+quote(r.publication)+" SET (publish = 'insert')")
}

// identifyPartitions sets the missing replica identities. Each partition has its own transaction, so no lock is held
// while another is awaited.
func (r *tableReader) identifyPartitions(ctx context.Context, c *pgconn.PgConn) error {
	names, err := unidentifiedPartitions(ctx, c, r.table)
	if err != nil || len(names) == 0 {
		return err
	}
	for i, name := range names {
		err := inTransaction(ctx, c, beginWrite+"; SET LOCAL lock_timeout = '"+identityLockTimeout+"'", func() error {
			return run(ctx, c, "ALTER TABLE "+name+" REPLICA IDENTITY FULL")
		})
		switch {
		case isDenied(err):
			return connector.Permanentf(nil, "%s", describeUnidentified(r.table, names[i:]))
		case codeOf(err) == lockNotAvailable:
			return &connector.Fault{Text: fmt.Sprintf("waiting for a lock on partition %s to set its replica identity", name), Err: err}
		case err != nil:
			return err
		}
	}
	r.log.source.warn(fmt.Sprintf("the source has set REPLICA IDENTITY FULL on the partitions of table %s that had no replica identity (%d), "+
		"so that PostgreSQL accepts their UPDATE and DELETE statements; do the same for new partitions", r.table.name, len(names)))
	return nil
}

// warnOfUnidentifiedPartitions reports partitions that were added to a published table. Stopping the source would not
// help the application.
func (r *tableReader) warnOfUnidentifiedPartitions(names []string) {
	text := ""
	if len(names) > 0 && !r.insertsOnly {
		text = describeUnidentified(r.table, names)
	}
	if text != "" && text != r.identityWarning {
		r.log.source.warn(text)
	}
	r.identityWarning = text
}

// protectMirroredWriters gives the new partitions of a mirrored table an identity, or warns until the next check.
func (r *tableReader) protectMirroredWriters(ctx context.Context, names []string) {
	if r.Mirrored && len(names) > 0 && (!r.cfg.DefaultPublication || r.identifyPartitions(ctx, r.log.side) != nil) {
		r.Pending.Warning = describeUnidentified(r.table, names)
	}
}
