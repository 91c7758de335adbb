package mysql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/record/connector"
)

// DDL with sql_log_bin = 0 can move columns or renumber labels without changing the types in a table map. Its only trace is a
// new table ID, which also has harmless causes, so nothing shows which rows precede it. Before the source decodes rows with a
// new ID, it therefore compares the table with its stored definition.

// verification records which rows are known to have the stored definition. It is valid for one connection.
type verification struct {
	done    bool
	tableID uint64
	upTo    spot // all earlier rows have it, whatever their table ID is
}

// verifyDefinition reports a gap if the rows that follow a table map may have another definition than the stored one.
func (r *tableReader) verifyDefinition(ctx context.Context, m *replication.TableMapEvent) error {
	l, v := r.log, &r.changes.verified
	if v.done && v.tableID == m.TableID || r.Draining || r.at.Columns == nil {
		return nil
	}
	if v.done, v.tableID = true, m.TableID; l.stream.at.before(v.upTo) {
		return nil
	}
	c, err := l.aside(ctx)
	if err != nil {
		return err
	}
	end, err := l.server.standing(ctx, c, l.master)
	now := new(table)
	if err == nil {
		now.columns, err = r.table.readColumns(ctx, c)
	}
	if err == nil {
		err = r.cfg.Collations.Check(r.table.name, now.nativeType)
	}
	if err != nil {
		return l.server.explain(err)
	}
	current, named := now.definitions(), len(m.ColumnName) > 0
	explains := func(columns []definition) bool { return len(current) == 0 || r.decodesAlike(columns, current, named) }
	expected, err := r.followLoggedDDL(ctx, c, explains)
	switch {
	case err != nil:
		return err
	case explains(expected):
		v.upTo = end
	case named || slices.EqualFunc(expected, current, haveSameLogType): // otherwise, the types show that these rows precede the DDL
		return r.unidentifiedColumns(alteredWithoutBinlog)
	}
	return nil
}

func haveSameLogType(a, b definition) bool {
	return a.Kind == "" || slices.Equal(logTypes[a.Kind], logTypes[b.Kind])
}

// followLoggedDDL applies the statements after the position to the stored definition, until the result satisfies a condition.
func (r *tableReader) followLoggedDDL(ctx context.Context, c *conn, until func([]definition) bool) (columns []definition, err error) {
	if columns = r.at.Columns; until(columns) {
		return columns, nil
	}
	// Logged DDL holds its metadata lock until it is in the binlog.
	if _, err := c.all(ctx, "SELECT 1 FROM "+r.table.name+" LIMIT 0"); err != nil && numberOf(err) != noSuchTable {
		return nil, r.cfg.Server.explain(err)
	}
	err = r.readAhead(ctx, func(_ string, e effect) bool {
		columns = e.applyTo(columns)
		return !until(columns)
	})
	return columns, err
}

// decodesAlike reports whether rows of the current definition have the same captured values in an earlier one, as far as that is
// known. It ignores the parts of types that differ between server versions. A table map with names has positions and labels too.
func (r *tableReader) decodesAlike(earlier, current []definition, named bool) bool {
	return !slices.ContainsFunc(r.cfg.Schema.Names(), func(name string) bool {
		from, to := indexOf(earlier, name), indexOf(current, name)
		if from < 0 || to < 0 || earlier[from].Kind == "" {
			return from >= 0 && to < 0 && !named
		}
		was, is := earlier[from], current[to]
		hasLabels := was.Kind == "enum" || was.Kind == "set"
		if !named && (from != to || hasLabels && !slices.Equal(labels(was.Type), labels(is.Type))) {
			return true
		}
		return !hasLabels && strings.Contains(was.Type, "unsigned") != strings.Contains(is.Type, "unsigned") ||
			was.Kind != "json" && strings.TrimSuffix(was.Charset, "mb3") != strings.TrimSuffix(is.Charset, "mb3") // MariaDB stores JSON as text
	})
}

const alteredWithoutBinlog = "the table was altered without a binlog entry"

// unidentifiedColumns returns the error for rows that cannot be decoded.
func (r *tableReader) unidentifiedColumns(cause string) error {
	return lostChanges(&connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf(
		"the binlog contains rows of table %s whose columns cannot be identified, because %s", r.table.name, cause)})
}
