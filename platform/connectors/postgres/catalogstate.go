package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/record/connector"
)

// catalogState records the catalog facts whose change alters a table's rows without a trace in the WAL.
// It is part of the position, so changes are also found after a restart. A value is never modified.
type catalogState struct {
	// Horizon is a transaction ID. All older transactions had ended when the state was read.
	Horizon     string                  `json:"horizon"`
	Publication publicationState        `json:"publication"`
	Columns     map[string]columnState  `json:"columns"` // those that the source reads, by name
	Storage     map[string]storageState `json:"storage"` // the table or its leaf partitions, by OID
	// Key is the OID of the primary key constraint. Rows can have shared a key while there was none.
	Key string `json:"key,omitempty"`
	// Requested is the configured name of the table, and Resolved is the qualified name that the search path yielded.
	Requested Name   `json:"requested,omitempty"`
	Resolved  string `json:"resolved,omitempty"`

	wal lsn // the end of the WAL at that time
}

// columnState identifies a column's definition.
type columnState struct {
	Number  int      `json:"number"`
	Version string   `json:"version"`           // xmin of the pg_attribute row
	Labels  []string `json:"labels,omitempty"`  // of an enum, in the order of their creation
	Written []string `json:"written,omitempty"` // other labels that the WAL has contained since
	Fields  string   `json:"fields,omitempty"`  // the attribute numbers of a composite type
	// Type is the type's OID, except for strings. Some changes, such as timestamp to timestamptz, do not rewrite the table.
	Type string `json:"type,omitempty"`
	// Exact is set if the column has ever had a type that the source reads without rounding.
	Exact bool `json:"exact,omitempty"`
}

// storageState identifies the file of a table or partition.
type storageState struct {
	Name     string `json:"name"`
	File     string `json:"file,omitempty"`     // empty if the partition is only known from the WAL
	Attached string `json:"attached,omitempty"` // the transaction that made it a partition
	Empty    bool   `json:"empty,omitempty"`
	// Written is the first transaction that the WAL has shown to write to the partition since the state was read.
	Written uint32 `json:"written,omitempty"`
	// Redescribed is set if the WAL has described the partition again between two writes of that transaction.
	Redescribed bool `json:"redescribed,omitempty"`

	indexed       bool   // the root table has an index
	attachedLater bool   // Attached is not the transaction that created it
	attachCommand string // the command ID within Attached
	vacuumedEmpty bool   // the statistics count zero rows, whereas TRUNCATE resets them to unknown
}

// columnStates finds the columns, each with the enums and composite types that its type contains at any depth.
const columnStates = "SELECT a.attname, a.attnum, a.xmin::text, " +
	"(SELECT json_agg(enumlabel ORDER BY e.oid) FROM pg_enum AS e WHERE enumtypid = ANY (nested.types)), " +
	"(SELECT string_agg(f.attnum::text, ',' ORDER BY t.oid, f.attnum) FROM pg_type AS t JOIN pg_attribute AS f ON f.attrelid = t.typrelid WHERE t.oid = ANY (nested.types) AND f.attnum > 0 AND NOT f.attisdropped), " +
	"(SELECT oid FROM pg_type WHERE oid = a.atttypid AND typcategory <> 'S') " +
	"FROM pg_attribute AS a, LATERAL (WITH RECURSIVE used(oid) AS (SELECT a.atttypid UNION SELECT part.oid FROM used JOIN pg_type AS u ON u.oid = used.oid, " +
	"LATERAL (SELECT u.typbasetype UNION ALL SELECT u.typelem UNION ALL " +
	"SELECT rngsubtype FROM pg_range AS r WHERE u.typtype IN ('r', 'm') AND u.oid::text IN (rngtypid::text, to_jsonb(r) ->> 'rngmultitypid') UNION ALL " + // multiranges require PostgreSQL 14
	"SELECT atttypid FROM pg_attribute WHERE attrelid = u.typrelid AND attnum > 0) AS part(oid)) " +
	"SELECT array_agg(oid) AS types FROM used) AS nested WHERE a.attrelid = $1::int8::oid AND a.attnum > 0 AND NOT a.attisdropped"

// storageStates finds the leaves of the partition tree, each with the newest link on its path to the root.
const storageStates = "WITH RECURSIVE tree(oid, linked, command) AS (SELECT $1::int8::oid, NULL::xid, NULL::cid UNION ALL " +
	"SELECT i.inhrelid, CASE WHEN age(linked) < age(i.xmin) THEN linked ELSE i.xmin END, CASE WHEN age(linked) < age(i.xmin) THEN command ELSE i.cmin END FROM tree JOIN pg_inherits AS i ON i.inhparent = tree.oid) " +
	"SELECT c.oid::text, c.oid::regclass::text, c.relfilenode::text, linked::text, command::text, " + relationSize + " = 0, c.reltuples = 0, c.relkind = 'r' AND c.relpersistence = 'p', " +
	"NOT EXISTS (SELECT FROM pg_type AS y WHERE y.oid = c.reltype AND y.xmin = linked), (SELECT relhasindex FROM pg_class WHERE oid = $1::int8::oid) " +
	"FROM tree JOIN pg_class AS c USING (oid) WHERE c.relkind <> 'p'"

const keyState = "SELECT (SELECT oid FROM pg_constraint WHERE conrelid = " + tableOID + " AND contype = 'p')"

// read completes a new state with the results of columnStates and storageStates.
func (s *catalogState) read(columns []string, ofColumns, ofStorage textRows) error {
	s.Columns, s.Storage = map[string]columnState{}, map[string]storageState{}
	for _, v := range ofColumns {
		if !slices.Contains(columns, string(v[0])) {
			continue
		}
		column := columnState{Number: int(number(v[1])), Version: string(v[2]), Fields: string(v[4]), Type: string(v[5])}
		if v[3] != nil {
			if err := json.Unmarshal(v[3], &column.Labels); err != nil {
				return err
			}
		}
		s.Columns[string(v[0])] = column
	}
	for _, v := range ofStorage {
		if v[5] == nil {
			return errAltering
		}
		if !isTrue(v[7]) {
			return connector.Permanentf(nil, "%s is an unlogged or foreign table, whose changes are not written to the WAL", v[1])
		}
		s.Storage[string(v[0])] = storageState{Name: string(v[1]), File: string(v[2]), Attached: string(v[3]), attachCommand: string(v[4]), Empty: isTrue(v[5]), vacuumedEmpty: isTrue(v[6]), attachedLater: isTrue(v[8]), indexed: isTrue(v[9])}
	}
	return nil
}

// withWrites adds to a new state what the WAL has shown while it was being read: the difference between two earlier states.
func (s *catalogState) withWrites(before, after *catalogState) *catalogState {
	if before == nil || before == after {
		return s
	}
	for name, column := range s.Columns {
		column.Written = after.Columns[name].Written[len(before.Columns[name].Written):]
		s.Columns[name] = column
	}
	for oid, partition := range after.Storage {
		if was := before.Storage[oid]; partition.Written != was.Written || partition.Redescribed != was.Redescribed {
			s = s.withPartition(number([]byte(oid)), partition.Written, partition.Name, partition.Redescribed)
		}
	}
	return s
}

// withPartition returns a state that includes a partition for which the WAL has changes.
func (s *catalogState) withPartition(oid, xid uint32, name string, redescribed bool) *catalogState {
	id := strconv.FormatUint(uint64(oid), 10)
	partition := s.Storage[id]
	if partition.Written != 0 && (partition.Written != xid || !redescribed) {
		return s
	}
	partition.Name, partition.Written, partition.Redescribed = cmp.Or(partition.Name, name), xid, redescribed
	next := *s
	next.Storage = maps.Clone(s.Storage)
	next.Storage[id] = partition
	return &next
}

// attachedAfter reports whether an existing table was attached as a partition after a transaction started.
func (s *storageState) attachedAfter(xid uint32) bool {
	attached, err := strconv.ParseUint(s.Attached, 10, 32)
	return err == nil && s.attachedLater && xid != 0 && int32(uint32(attached)-xid) > 0 // transaction IDs wrap around
}

// maxSubtransactionDistance bounds how far the ID of a subtransaction is assumed to follow that of its transaction.
const maxSubtransactionDistance = 1 << 20

// mayBeCreatedBy reports whether a transaction, or one of its subtransactions, can have created the partition.
func (s *storageState) mayBeCreatedBy(xid uint32) bool {
	attached, err := strconv.ParseUint(s.Attached, 10, 32)
	return err == nil && !s.attachedLater && xid != 0 && uint32(attached)-xid < maxSubtransactionDistance
}

// differs reports whether rows may have changed between two states of a table, either of which can be unknown. The states can
// belong to sources that read different columns.
func (s *catalogState) differs(other *catalogState) bool {
	if s == nil || other == nil {
		return false
	}
	columns, _ := s.rewrittenColumns(other)
	return len(columns) > 0 || s.Key != other.Key || !maps.EqualFunc(s.Storage, other.Storage, func(a, b storageState) bool {
		return a.File == b.File && a.Attached == b.Attached
	})
}

// rewrittenColumns returns the columns whose values may have changed since an earlier state: by
// ALTER COLUMN TYPE, by renaming an enum label, by altering a composite type, or because another column took the name.
func (s *catalogState) rewrittenColumns(old *catalogState) (names []string, tableRewritten bool) {
	newFiles := false
	for oid, was := range old.Storage {
		if is, ok := s.Storage[oid]; ok && was.File != "" && is.File != was.File {
			newFiles = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Columns)) {
		is := s.Columns[name]
		was, known := old.Columns[name]
		altered := known && newFiles && is.Version != was.Version
		relabeled := len(is.Labels) < len(was.Labels) || !slices.Equal(is.Labels[:len(was.Labels)], was.Labels) ||
			slices.ContainsFunc(was.Written, func(label string) bool { return !slices.Contains(is.Labels, label) })
		retyped := was.Fields != "" && is.Fields != was.Fields || was.Type != "" && is.Type != was.Type
		if altered || known && (is.Number != was.Number || relabeled || retyped) {
			names = append(names, name)
		}
		tableRewritten = tableRewritten || altered
	}
	return names, tableRewritten
}

// hasRowsBefore reports whether a table or partition has a row that was written before the given command
// of a transaction. It reads through the root table, on which the user has the SELECT privilege.
func hasRowsBefore(ctx context.Context, c *pgconn.PgConn, t *table, oid, xid, command string, wait bool) (found bool, err error) {
	begin := beginWrite
	if !wait {
		begin += "; " + shortLockTimeout
	}
	err = inTransaction(ctx, c, begin, func() error {
		rows, err := query(ctx, c, "SELECT COALESCE(pg_get_partition_constraintdef($1::int8::oid), 'true')", oid)
		if err != nil {
			return err
		}
		rows, err = query(ctx, c, "SELECT EXISTS (SELECT FROM "+t.name+" WHERE ("+string(rows[0][0])+") AND tableoid = $1::int8::oid AND "+
			"(age(xmin) > age($2::text::xid) OR xmin = $2::text::xid AND cmin::text::int8 < $3::int8))", oid, xid, command)
		found = err == nil && isTrue(rows[0][0])
		return err
	})
	return found, err
}
