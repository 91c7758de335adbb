package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// By default the binlog identifies columns only by their order, and ENUM labels only by their number. The
// position therefore stores the table's definition. After DDL, the server's current definition replaces it,
// but only if the rest of the binlog has no further DDL that would make it wrong for the rows in between.
// Otherwise, the definition is derived from the statement: see replay.

func (r *tableReader) subject(current []byte) *subject {
	s := &subject{schema: r.cfg.Server.Database, columns: r.cfg.Schema.Names(), current: string(current)}
	if t := r.table; t != nil {
		s.schema, s.table, s.foldsCase = t.schema, t.bare, t.foldsCase
	} else if parts, err := r.cfg.Table.Parts(); err == nil { // the table could not be described
		if s.table = parts[len(parts)-1]; len(parts) == 2 {
			s.schema = parts[0]
		}
	}
	return s
}

// usesTemporaryTable reports whether the statement of a query event may have used a temporary table.
func usesTemporaryTable(e event) bool {
	return e.Header.Flags&replication.LOG_EVENT_THREAD_SPECIFIC_F != 0
}

func (r *tableReader) effectOf(sql string, current []byte, temporary bool) effect {
	e := r.subject(current).analyze(sql)
	if temporary {
		return e.ofEitherTable()
	}
	return e
}

// isStrict reports whether the status variables of a query event have a strict SQL mode. Without one, ALTER TABLE
// truncates values and replaces NULLs instead of failing.
func isStrict(vars []byte) bool {
	const flagsCode, flagsBytes, modeCode, modeBytes = 0, 4, 1, 8
	const strictTransTables, strictAllTables = 1 << 21, 1 << 22
	if len(vars) > flagsBytes && vars[0] == flagsCode {
		vars = vars[1+flagsBytes:]
	}
	return len(vars) > modeBytes && vars[0] == modeCode && binary.LittleEndian.Uint64(vars[1:])&(strictTransTables|strictAllTables) != 0
}

// statement handles a statement that is not transaction control. Temporary is set if it may have used a temporary table.
func (l *logReader) statement(ctx context.Context, sql string, current []byte, strict, temporary bool) error {
	effects, indirect := map[*tableReader]effect{}, writesIndirectly(sql, string(current))
	if !indirect {
		l.graph = nil
		if err := l.noteRenamedParents(ctx, sql); err != nil {
			return err
		}
		l.graph = nil // the statement can also add foreign keys to the captured tables
	}
	err := l.eachStreaming(func(r *tableReader) error {
		c := &r.changes
		effects[r] = r.effectOf(sql, current, temporary)
		if l.current.changed = l.current.changed || indirect || effects[r].unlogged || effects[r].altered; !effects[r].unlogged && !indirect {
			return nil
		}
		if c.n++; c.n <= c.given {
			return nil
		}
		r.at.Txn, r.at.Rows = l.current.txn, c.n
		if !effects[r].unlogged { // the programs that it has run can be hidden from the user, or have been dropped since
			return r.unlogged(fmt.Sprintf("the binlog contains %.200q in statement format, which can change table %s through a view, trigger or function "+
				"(set binlog_format = 'ROW' in all sessions)", sql, r.table.name))
		}
		if effects[r].truncated && l.Shared && !r.cfg.TruncateLosesData {
			if !temporary {
				r.emit(change{Kind: batch.Truncate})
				return nil
			}
			if r.cfg.Start != Latest { // a temporary table can hide the captured one, and a snapshot is correct in both cases
				r.correct(fmt.Sprintf("the statement %.200q", sql), true)
				return nil
			}
		}
		return r.unlogged(fmt.Sprintf("the binlog contains the statement %.200q, which does not identify the rows that it changes", sql))
	})
	if err != nil {
		return err
	}
	if !l.current.whole {
		l.end()
	}
	for _, r := range l.Tables {
		if r.Draining && r.at.Added { // the next definition still depends on the names
			r.noteRenames(r.effectOf(sql, current, temporary))
		}
	}
	return l.eachStreaming(func(r *tableReader) error { return r.alter(ctx, sql, effects[r], strict) })
}

// alter handles the effect of a statement on the table's definition.
func (r *tableReader) alter(ctx context.Context, sql string, e effect, strict bool) error {
	if !e.altered {
		return nil
	}
	if e.versioned {
		return lostChanges(&connector.DataLost{Split: changesSplit, Reason: fmt.Sprintf("the binlog contains the statement %.200q, and %v", sql, errVersioned)})
	}
	if r.alteredBy = sql; r.Mirrored {
		r.noteRenames(e)
		r.cfg.onAlter()
	}
	if r.Draining {
		r.followDrained(e)
		return nil
	}
	rewritten := r.rewritten(e, strict)
	// A cascading foreign key can have been used and dropped by now, in which case findCascades does not find it.
	stale := e.replaced || e.mayDropRows() || slices.ContainsFunc(e.clauses, r.subject(nil).cascading) ||
		r.Snapshots && slices.ContainsFunc(e.clauses, dropsForeignKey)
	if key := (subject{columns: r.cfg.Key}); stale || len(rewritten) > 0 || e.createsKey(r.cfg.Key) {
		r.correct(fmt.Sprintf("the statement %.200q", sql), stale || slices.ContainsFunc(rewritten, key.captures))
	}
	r.changes.layout.source, r.at.Columns = nil, e.applyTo(r.at.Columns)
	return r.tryResolve(ctx)
}

// unlogged applies on_data_lost to changes that have no row events.
func (r *tableReader) unlogged(cause string) error {
	return r.log.LoseRows(r, &connector.DataLost{Split: changesSplit, Reason: cause}, "; the results keep the previous rows")
}

// correct schedules a new snapshot for rows that may have changed without row events. If stale is set, rows may also
// have disappeared, which a snapshot does not show.
func (r *tableReader) correct(cause string, stale bool) {
	r.log.Correct(r, fmt.Sprintf("%s may have changed rows of table %s without row events", cause, r.table.name), stale)
}

// tryResolve updates the stored definition while the source is close to the DDL. If the table is unusable
// at the moment, the error is left to the next row, because a migration may still be under way.
func (r *tableReader) tryResolve(ctx context.Context) error {
	_, err := r.resolve(ctx)
	if r.unusable = errors.Is(err, connector.ErrPermanent) && !errors.Is(err, cdc.ErrCollationChanged); !r.unusable {
		return err
	}
	return nil
}

// resolve stores the server's current definition in the position, unless it returns a later statement that prevents this.
func (r *tableReader) resolve(ctx context.Context) (later string, err error) {
	err = r.log.withConnection(ctx, func(c *conn) error {
		// DDL holds its metadata lock until it is both in the binlog and visible, so these reads wait for it.
		wait := "SELECT 1 FROM " + r.table.name + " LIMIT 0"
		_, err := c.all(ctx, wait)
		if err == nil {
			err = r.describe(ctx, c)
		}
		if err == nil {
			_, err = c.all(ctx, wait)
		}
		return r.cfg.Server.explain(err)
	})
	if err != nil {
		return "", err
	}
	var undone [][]columnEdit // without a stored definition, the statements that leave the captured columns in place
	err = r.readAhead(ctx, func(sql string, e effect) bool {
		if !e.reshaped {
			return true
		}
		if edits, ok := r.subject(nil).reversible(e); ok && r.at.Columns == nil {
			undone = append(undone, edits)
		} else {
			later = sql
		}
		return later == ""
	})
	if err == nil && later == "" {
		r.at.Columns = rewind(r.table.definitions(), undone)
	}
	return later, err
}

// withLatestDDL adds the table's latest schema change, if it can be found, to an error that makes the table unusable.
func (r *tableReader) withLatestDDL(ctx context.Context, cause error) error {
	if !errors.Is(cause, connector.ErrPermanent) {
		return cause
	}
	latest := r.alteredBy
	err := r.readAhead(ctx, func(sql string, e effect) bool {
		if e.altered {
			latest = sql
		}
		return true
	})
	if err != nil || latest == "" {
		return cause
	}
	return fmt.Errorf("%w; the table's latest schema change was %.200q: undo the incompatible change, or adapt the query", cause, latest)
}

// readAhead passes the statements after the position to visit, until it returns false or the binlog ends.
func (r *tableReader) readAhead(ctx context.Context, visit func(sql string, e effect) bool) error {
	r.log.syncGTIDs()
	f, err := r.cfg.Server.follow(ctx, r.log.master, r.log.at, func(*replication.TableMapEvent) bool { return false })
	if err != nil {
		return err
	}
	defer f.close()
	defer f.interrupt(ctx)()
	for f.behind() {
		e, err := f.next(ctx)
		if err != nil {
			return err
		}
		if q, ok := e.Event.(*replication.QueryEvent); ok && !visit(string(q.Query), r.effectOf(executedText(string(q.Query), r.log.master.maria), q.Schema, usesTemporaryTable(e))) {
			break
		}
	}
	return nil
}

func (l *logReader) withConnection(ctx context.Context, do func(*conn) error) error {
	c, err := l.server.connect(ctx)
	if err != nil {
		return err
	}
	defer c.hangUp()
	return do(c)
}

// findCascades sets hasCascades.
func (r *tableReader) findCascades(ctx context.Context, c *conn) error {
	rows, err := c.all(ctx, r.table.createQuery()) // information_schema hides foreign keys from users with only SELECT
	if numberOf(err) == tableDenied {              // the user has only column privileges
		return nil
	}
	if err != nil {
		return r.cfg.Server.explain(err)
	}
	r.hasCascades = len(r.subject(nil).cascades(string(rows[0][1]))) > 0
	return nil
}

// cascades returns the foreign keys of a CREATE TABLE statement that delete rows or change captured columns.
func (s *subject) cascades(create string) (names []string) {
	for line := range strings.Lines(create) {
		ts := tokenize(line)
		if !ts.accept("CONSTRAINT") {
			continue
		}
		if name := ts.next().text; s.cascading(ts) {
			names = append(names, name)
		}
	}
	return names
}

// cascading reports whether a clause defines a foreign key that deletes rows or changes captured columns.
func (s *subject) cascading(ts tokens) bool {
	columns, rest, _ := ts.cut("REFERENCES")
	captured := slices.ContainsFunc(columns, func(t token) bool { return s.captures(t.text) })
	for len(rest) > 0 {
		_, rest, _ = rest.cut("ON")
		if on, action := rest.next(), rest.next(); on.is("DELETE") && action.is("CASCADE") || captured && action.is("CASCADE", "SET") {
			return true
		}
	}
	return false
}
