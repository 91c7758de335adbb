package postgres

import (
	"context"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/record/connector"
)

// tablesPerStatement bounds the locks that one ALTER PUBLICATION holds.
const tablesPerStatement = 250

// publish is tableReader.publish for many tables. Once the first table has set up a publication, the others that use it take few
// round trips together. The catalog check that follows validates them.
func (l *logReader) publish(ctx context.Context, tables []*tableReader) error {
	done, tried := map[*tableReader]bool{}, map[string]bool{}
	for i, r := range tables {
		if done[r] {
			continue
		}
		if err := r.publish(ctx); err != nil {
			return l.Blame(r, r.withDDL(ctx, err))
		}
		if tried[r.publication] {
			continue
		}
		tried[r.publication] = true
		others := slices.DeleteFunc(slices.Clone(tables[i+1:]), func(other *tableReader) bool { return other.preferredPublication() != r.publication })
		published, err := l.publishTogether(ctx, r.publication, others)
		if err != nil {
			return err
		}
		for _, other := range published {
			other.publication, done[other] = r.publication, true
		}
	}
	return l.checkPartitions(ctx)
}

// publishTogether returns the tables that an existing publication contains, after adding the plain ones if it belongs to Weir.
func (l *logReader) publishTogether(ctx context.Context, name string, tables []*tableReader) (published []*tableReader, err error) {
	if len(tables) == 0 {
		return nil, nil
	}
	var names []Name
	for _, r := range tables {
		names = append(names, r.cfg.Table)
	}
	found, err := findPublications(ctx, l.side, name, names...)
	if err != nil {
		return nil, err
	}
	var missing []*tableReader
	for i, r := range tables {
		switch p := found[i]; {
		case p == nil:
		case p.hasTable:
			published = append(published, r)
		case p.owned && strings.HasPrefix(p.comment, usersPrefix) && r.table.relation == 'r' && !r.table.isPartition && !r.table.hasGeneratedColumns():
			missing = append(missing, r)
		}
	}
	for some := range slices.Chunk(missing, tablesPerStatement) {
		var quoted []string
		for _, r := range some {
			quoted = append(quoted, r.table.name)
		}
		switch _, err := query(ctx, l.side, "ALTER PUBLICATION "+quote(name)+" ADD TABLE "+strings.Join(quoted, ", ")); {
		case err == nil:
			published = append(published, some...)
		case codeOf(err) == "": // otherwise publishing them one by one finds the table at fault
			return nil, err
		}
	}
	return published, nil
}

// checkPartitions rejects a partition whose changes the slot would attribute to its parent, because of another table's publication.
func (l *logReader) checkPartitions(ctx context.Context) error {
	var names [][]byte
	for _, r := range l.Tables {
		if !slices.ContainsFunc(names, func(name []byte) bool { return string(name) == r.publication }) {
			names = append(names, []byte(r.publication))
		}
	}
	return l.Each(func(r *tableReader) error {
		if !r.table.isPartition || len(names) == 1 {
			return nil
		}
		rows, err := query(ctx, l.side, "SELECT pubname FROM pg_publication_tables WHERE pubname::text = ANY ($1::text[]) AND (schemaname, tablename) IN "+
			"(SELECT nspname, relname FROM pg_partition_ancestors($2::oid) JOIN pg_class AS c ON c.oid = relid JOIN pg_namespace AS n ON n.oid = relnamespace WHERE c.oid <> $2::oid)",
			string(arrayText(names)), r.table.oid)
		if err == nil && len(rows) > 0 {
			return errPublishedAsParent(string(rows[0][0]), r.table)
		}
		return err
	})
}

func errPublishedAsParent(publication string, t *table) error {
	return connector.Permanentf(nil, "publication %s publishes partition %s only as part of its parent table; filter the parent table instead, or read the partition in another pipeline", publication, t.name)
}
