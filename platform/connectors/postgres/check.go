package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/mirror"
)

// check is a comparison of the catalog with the positions of some tables. It refers to no state of the reader, so that it can
// run on another goroutine. It takes one round trip, and more only for the tables whose files have changed.
type check struct {
	number uint64 // see cdc.Checks
	server *Server
	conn   *pgconn.PgConn
	tables []inspection

	oldestXID    uint64 // of the running transactions
	wal          lsn
	standbyNames []byte // synchronous_standby_names
	took         time.Duration
	locks        lockPolicy
}

// inspection is the part of a check that concerns one table.
type inspection struct {
	reader       *tableReader // not used by the check itself
	cfg          *CaptureConfig
	oid          string
	publication  string
	old          *catalogState
	awaitXID     uint64 // see tablePlace
	writersEnded bool   // the table has no writer with a lower ID

	err          error
	table        *table
	published    *publication // nil if the publication does not exist
	unidentified []string     // partitions
	now          *catalogState
	rules        *mirror.Rules
	findings
}

// findings are the consequences of the differences between two catalog states.
type findings struct {
	dropped []string // the names of partitions
	emptied []string // a table or partition has lost all its rows without WAL records
	changed []string // rows were added or modified without WAL records; a new snapshot corrects them
	stale   bool     // a new snapshot may leave rows that no longer exist
}

func (l *logReader) newCheck(tables []*tableReader) *check {
	c := &check{server: l.server}
	for _, r := range tables {
		if r.inCatalog() {
			c.tables = append(c.tables, inspection{reader: r, cfg: r.cfg, oid: r.at.Table, publication: r.publication, old: r.at.Catalog, awaitXID: r.at.AwaitXID})
		}
	}
	return c
}

// run reads the catalog.
func (c *check) run(ctx context.Context, locks lockPolicy) error {
	if err := c.findWriters(ctx); err != nil {
		return err
	}
	start := time.Now()
	s := survey{locks: locks, once: "SELECT txid_snapshot_xmin(txid_current_snapshot()), " + currentLSN + ", current_setting('synchronous_standby_names')",
		queries: slices.Concat(describeQueries, []string{publicationQuery(c.conn), unidentifiedLeaves, keyState, columnStates, storageStates})}
	for i := range c.tables {
		s.tables, s.publications = append(s.tables, c.tables[i].cfg.Table), append(s.publications, c.tables[i].publication)
	}
	if slices.ContainsFunc(c.tables, func(in inspection) bool { return in.cfg.rules != nil }) {
		s.queries = append(s.queries, tableRules)
	}
	found, once, err := s.run(ctx, c.conn)
	if err != nil {
		return err
	}
	c.took, c.locks, c.standbyNames = time.Since(start), locks, once[0][2]
	if c.oldestXID, err = strconv.ParseUint(string(once[0][0]), 10, 64); err == nil {
		c.wal, err = parseLSN(string(once[0][1]))
	}
	for i := 0; err == nil && i < len(c.tables); i++ {
		c.tables[i].err = c.inspect(ctx, &c.tables[i], found[i], locks != skipLocked)
	}
	return err
}

func (c *check) inspect(ctx context.Context, in *inspection, found surveyed, wait bool) (err error) {
	if in.table, err = c.server.tableFrom(in.cfg.Table, found); err != nil || in.table.oid != in.oid {
		return err
	}
	results := found.results[len(describeQueries):]
	if in.cfg.rules != nil {
		if err := json.Unmarshal(results[5][0][0], &in.rules); err != nil {
			return err
		}
	}
	if in.published, err = publicationFrom(in.publication, results[0]); err != nil || in.published == nil {
		return err
	}
	for i := 0; in.table.relation == 'p' && i < len(results[1]); i++ {
		in.unidentified = append(in.unidentified, string(results[1][i][0]))
	}
	in.now = &catalogState{Horizon: strconv.FormatUint(c.oldestXID%(1<<32), 10), Key: string(results[2][0][0]), Publication: in.published.publicationState,
		Requested: in.table.requested, Resolved: in.table.name, wal: c.wal}
	if err = in.now.read(in.cfg.Schema.Names(), results[3], results[4]); err != nil || in.old == nil {
		return err
	}
	err = in.compare(func(oid, xid, command string) (bool, error) {
		return hasRowsBefore(ctx, c.conn, in.table, oid, xid, command, wait)
	})
	if codeOf(err) == lockNotAvailable || codeOf(err) == undefinedTable {
		return errAltering
	}
	return err
}

// rowProbe is hasRowsBefore for one table.
type rowProbe func(oid, xid, command string) (bool, error)

// compare finds what has happened to the table since the state in the position was read.
func (in *inspection) compare(hasRows rowProbe) error {
	old, now := in.old, in.now
	columns, rewritten := now.rewrittenColumns(old)
	for _, name := range columns {
		in.noteChange(slices.Contains(in.cfg.Key, name), "column %s was rewritten or replaced", name)
	}
	if old.Key != "" && now.Key != old.Key {
		in.noteChange(false, "the primary key was recreated")
	}
	for _, oid := range slices.Sorted(maps.Keys(old.Storage)) {
		if err := in.compareKnown(oid, rewritten, hasRows); err != nil {
			return err
		}
		if err := in.compareCreated(oid, hasRows); err != nil {
			return err
		}
	}
	for _, oid := range slices.Sorted(maps.Keys(now.Storage)) {
		switch is := now.Storage[oid]; {
		case old.Storage[oid].File != "":
		case is.File != oid: // a table's first file is named after its OID
			in.noteChange(true, "new partition %s was truncated or rewritten", is.Name)
		case !is.Empty:
			filled, err := hasRows(oid, is.Attached, is.attachCommand)
			if err != nil {
				return err
			}
			if filled {
				in.noteChange(false, "partition %s was attached with existing rows", is.Name)
			}
		}
	}
	return nil
}

// compareKnown compares a table or partition that the position lists.
func (in *inspection) compareKnown(oid string, rewritten bool, hasRows rowProbe) error {
	was := in.old.Storage[oid]
	switch is, exists := in.now.Storage[oid]; {
	case !exists:
		in.dropped = append(in.dropped, was.Name)
	case was.File == "" && is.Empty:
		in.emptied = append(in.emptied, is.Name+" was emptied")
	case is.attachedAfter(was.Written), was.File != "" && is.Attached != was.Attached:
		in.noteChange(true, "partition %s was detached and attached again", is.Name)
	case was.File == "", is.File == was.File, in.published.truncates && oid == in.oid, was.Empty && is.Empty && is.vacuumedEmpty:
	case rewritten && !is.Empty:
	default: // VACUUM FULL and CLUSTER also replace the file, but they keep old rows
		kept, err := hasRows(oid, in.old.Horizon, "0")
		if err == nil && !kept && (!rewritten || !was.Empty) {
			in.emptied = append(in.emptied, is.Name+" was emptied by TRUNCATE, or rewritten")
		}
		return err
	}
	return nil
}

// afterAllCommands is greater than any command ID.
const afterAllCommands = "4294967296"

// compareCreated looks for a TRUNCATE in the transaction that created and filled a partition, which keeps the file. If that
// transaction writes again, the rebuilt indexes make the WAL describe the partition again. Otherwise, none of its rows remain.
func (in *inspection) compareCreated(oid string, hasRows rowProbe) (err error) {
	was, is := in.old.Storage[oid], in.now.Storage[oid]
	if is.File != oid || !is.mayBeCreatedBy(was.Written) || was.File == "" && is.Empty {
		return nil
	}
	intact := is.indexed && !was.Redescribed
	if intact {
		intact, err = hasRows(oid, is.Attached, afterAllCommands)
	}
	if err == nil && !intact {
		in.noteChange(true, "new partition %s may have been truncated by the transaction that created it", is.Name)
	}
	return err
}

func (f *findings) noteChange(stale bool, format string, args ...any) {
	f.changed, f.stale = append(f.changed, fmt.Sprintf(format, args...)), f.stale || stale
}
