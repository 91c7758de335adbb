package postgres

import (
	"context"
	"slices"
	"strings"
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
	return nil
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
