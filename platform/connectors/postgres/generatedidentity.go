package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// From version 18 on, PostgreSQL rejects every UPDATE and DELETE of a published table whose replica identity has a generated column
// that is not published. Weir's publications therefore include the stored ones. Virtual ones cannot be published.
const publishesGeneratedFrom = 18

// unpublishedIdentityColumns lists such columns of a table and its partitions. A partition without an identity counts as FULL, which
// the source is about to set.
const unpublishedIdentityColumns = "WITH RECURSIVE tree(oid) AS (SELECT $1::int8::oid UNION ALL SELECT inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid) " +
	"SELECT c.oid::regclass::text, attname, attgenerated = 'v' FROM tree JOIN pg_class AS c USING (oid) JOIN pg_attribute ON attrelid = c.oid " +
	"LEFT JOIN pg_index ON indrelid = c.oid AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END " +
	"WHERE relkind = 'r' AND NOT attisdropped AND (attgenerated = 'v' OR attgenerated = 's' AND (SELECT pubgencols <> 's' FROM pg_publication WHERE pubname = $2::name)) " +
	"AND (relreplident = 'f' OR indrelid IS NULL AND relispartition OR attnum = ANY (indkey)) ORDER BY 3 DESC, 1, 2 LIMIT 1"

// checkGeneratedIdentity returns an error if a new publication makes the updates and deletes of a table fail.
func checkGeneratedIdentity(ctx context.Context, c *pgconn.PgConn, publication string, t *table) error {
	if majorVersion(c) < publishesGeneratedFrom {
		return nil
	}
	rows, err := query(ctx, c, unpublishedIdentityColumns, t.oid, publication)
	if err != nil || len(rows) == 0 {
		return err
	}
	const cause = "PostgreSQL would reject the UPDATE and DELETE statements of table %s if it were published, because its replica identity includes the generated column %s; "
	if isTrue(rows[0][2]) {
		return connector.Permanentf(nil, cause+"a virtual column cannot be published, so use a primary key with REPLICA IDENTITY DEFAULT", rows[0][0], rows[0][1])
	}
	return connector.Permanentf(nil, cause+"run ALTER PUBLICATION %s SET (publish_generated_columns = stored)", rows[0][0], rows[0][1], quote(publication))
}

func (t *table) hasGeneratedColumns() bool {
	return slices.ContainsFunc(t.columns, func(c column) bool { return c.made })
}
