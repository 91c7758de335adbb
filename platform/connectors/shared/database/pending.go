package database

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/connectors/shared/outage"
	"github.com/weirstream/weir/platform/connectors/shared/rowbuffer"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// A row that still conflicts with others at the end of its transaction is stored in the pending table, in that transaction.
// A later change of its key removes it, so the table contains at most the newest change of each key. See ADR 175.
//
//	owner      a hash of the names of the pipeline and the table
//	id         a hash of the key, or a random value if the sink has no key
//	since      when the row was stored, in Unix milliseconds
//	is_delete  whether the change is a delete
//	chunk      a chunk that contains only this row, in Base64

// PendingColumns defines the pending table. Its argument is the type of a long string.
const PendingColumns = "(owner varchar(32), id varchar(32), since bigint NOT NULL, is_delete boolean NOT NULL, chunk %s NOT NULL, PRIMARY KEY (owner, id))"

const (
	// maxPendingRowBytes is the encoded size above which a conflicting row is rejected immediately. A statement has at most twice
	// that size.
	maxPendingRowBytes = 1 << 20
	// maxStatementIDs keeps MySQL from scanning the whole table.
	maxStatementIDs = 500
	// maxIdentifierBytes is PostgreSQL's limit, which is lower than MySQL's.
	maxIdentifierBytes = 63
)

// ConflictTimeoutField is the option that limits how long a row is pending.
var ConflictTimeoutField = connector.Field{Name: connector.ConflictTimeout, Type: connector.Duration, Role: connector.RoleTuning, Default: "0s",
	Doc: "How long the sink retries a row that violates a foreign key or unique constraint, before the row becomes a dead letter. " +
		"With 0s, it retries only within the row's transaction. In SQL, the default is 1h."}

// PendingStore is a Link that supports a pending table.
type PendingStore interface {
	// PendingTable returns the table's quoted name.
	PendingTable() string
	// HasPendingTable reports whether the table exists and the user can read and write it.
	HasPendingTable(ctx context.Context) (bool, error)
	// CreatePendingTable creates the table, unless it exists or the user lacks the privilege. No transaction may be open.
	CreatePendingTable(ctx context.Context) error
	// Query returns the rows of a statement as text.
	Query(ctx context.Context, sql string) ([][][]byte, error)
}

// PendingTableOf returns the quoted name of the pending table that accompanies a checkpoint table, whose name must be valid.
func PendingTableOf(marks Name, quote func(string) string) string {
	parts, _ := marks.Parts()
	parts[len(parts)-1] = Short(parts[len(parts)-1]+"_pending", maxIdentifierBytes)
	name, _ := Qualify(parts...).Quoted(quote)
	return name
}

// pendingTable is a sink's share of the pending table.
type pendingTable struct {
	PendingStore
	pipeline string
	twins    int  // the earlier sinks of the group that write the same table
	usable   bool // the last result of HasPendingTable
}

func hashID(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:16])
}

// ownerPrefix does not depend on the pipeline's UID or the sink's ID, because a backfill or an edit changes those.
func (s *Sink) ownerPrefix() string {
	return hashID([]byte(s.pending.pipeline + "\n" + s.to.Link.(Joiner).Relation().Name))[:28]
}

func (s *Sink) owner() string { return fmt.Sprintf("%s%04x", s.ownerPrefix(), s.pending.twins) }

// fromPending returns the clauses that select the sink's pending rows.
func (s *Sink) fromPending() string {
	return " FROM " + s.pending.PendingTable() + " WHERE owner = '" + s.owner() + "'"
}

func withIDs(ids []string) string { return " AND id IN ('" + strings.Join(ids, "','") + "')" }

// OwnPending implements connector.PendingRetrier.
func (s *Sink) OwnPending(ctx context.Context, pipeline string, first bool) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	store, ok := s.to.Link.(PendingStore)
	if !ok {
		return false, nil
	}
	if s.pending = (&pendingTable{PendingStore: store, pipeline: pipeline}); !first {
		return true, nil
	}
	return true, outage.Retry(ctx, s.cfg.Log, "open "+s.cfg.Table, func() error {
		defer s.to.Close()
		if err := s.to.open(ctx); err != nil {
			return err
		}
		if usable, err := store.HasPendingTable(ctx); err != nil || !usable {
			return err
		}
		if err := s.to.Begin(ctx); err != nil {
			return err
		}
		if err := s.to.Run(ctx, "DELETE FROM "+store.PendingTable()+" WHERE owner LIKE '"+s.ownerPrefix()+"%'"); err != nil {
			return err
		}
		return s.to.Run(ctx, commit)
	})
}

// FillEmpty implements connector.PendingRetrier.
func (s *Sink) FillEmpty(t *connector.Transaction) error {
	b := batch.NewBuilder(s.cfg.Schema).Finish("", 0)
	defer b.Release()
	chunk, err := rowbuffer.EncodeChanges(new(frame.StoredEncoder), b)
	t.Chunks, t.Marks = [][]byte{chunk}, []connector.Mark{t.NewMark()}
	return err
}

// postpones reports whether the sink stores conflicting rows.
func (s *Sink) postpones() bool {
	return s.pending != nil && s.cfg.Grouped && s.cfg.ConflictTimeout > 0
}

func createPendingTables(ctx context.Context, parts []*part) error {
	for _, p := range parts {
		if s := p.sink; len(p.transactions) > 0 && s.postpones() && !s.pending.usable {
			if err := s.pending.CreatePendingTable(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// findPendingTables checks each pending table once. The result is not kept for later transactions, because a failover or
// a task of an earlier attempt can change it.
func findPendingTables(ctx context.Context, parts []*part) (err error) {
	usable, sinks := map[string]bool{}, map[string]int{}
	for _, p := range parts {
		t, checked := p.sink.pending, false
		if t.usable, checked = usable[t.PendingTable()]; !checked {
			if t.usable, err = t.HasPendingTable(ctx); err != nil {
				return err
			}
			usable[t.PendingTable()] = t.usable
		}
		t.twins = sinks[p.sink.relation.Name]
		sinks[p.sink.relation.Name]++
	}
	return nil
}

func (s *Sink) hasPending(ctx context.Context, condition string) (bool, error) {
	if !s.pending.usable {
		return false, nil
	}
	rows, err := s.pending.Query(ctx, "SELECT 1"+s.fromPending()+condition+" ORDER BY id LIMIT 1") // the order selects the index
	return len(rows) > 0, err
}

// supersedePending removes the pending rows whose keys the parts are about to write. Its locks wait for a concurrent retry.
func supersedePending(ctx context.Context, parts []*part) error {
	if s := parts[0].sink; s.pending == nil || !s.cfg.Grouped {
		return nil
	}
	if err := findPendingTables(ctx, parts); err != nil {
		return err
	}
	for _, p := range parts {
		if err := p.supersede(ctx); err != nil {
			return err
		}
	}
	return findPendingChildren(ctx, parts)
}

func (p *part) supersede(ctx context.Context) error {
	if len(p.transactions) == 0 {
		return nil
	}
	if found, err := p.sink.hasPending(ctx, ""); err != nil || !found {
		return err
	}
	if p.notifyPending(); len(p.sink.cfg.Key) == 0 {
		return nil
	}
	return p.unpublished.each(ctx, upserts|deletes, func(b *batch.Batch, rows []int32, _ Statements) error {
		ids, err := p.sink.pendingIDs(b, rows)
		if err != nil {
			return err
		}
		return p.sink.removePending(ctx, ids)
	})
}

// findPendingChildren sets part.childrenPending.
func findPendingChildren(ctx context.Context, parts []*part) (err error) {
	cascades := slices.ContainsFunc(parts, func(p *part) bool { return len(p.cascades) > 0 && p.unpublished.hasDeletes() })
	found := false
	for _, p := range parts {
		if cascades && !found && len(p.sink.cfg.Key) > 0 && slices.ContainsFunc(p.sink.relation.ForeignKeys, func(key ForeignKey) bool { return key.Cascades }) {
			if found, err = p.sink.hasPending(ctx, " AND NOT is_delete"); err != nil {
				return err
			}
		}
	}
	for _, p := range parts {
		p.childrenPending = found
	}
	return nil
}

func (s *Sink) removePending(ctx context.Context, ids []string) error {
	for some := range slices.Chunk(ids, maxStatementIDs) {
		if err := s.to.Run(ctx, "DELETE"+s.fromPending()+withIDs(some)); err != nil {
			return err
		}
		connector.ReportProgress(ctx)
	}
	return nil
}

// pendingIDs returns the IDs of some rows of a batch without a selection.
func (s *Sink) pendingIDs(b *batch.Batch, rows []int32) ([]string, error) {
	key := func(int) []byte { return []byte(rand.Text()) }
	if len(s.cfg.Key) > 0 {
		keyer, err := batch.NewKeyer(b.Schema, s.cfg.Key)
		if err == nil {
			err = keyer.Encode(b)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", connector.ErrUnpublishable, err)
		}
		key = keyer.Keys.Key
	}
	ids := make([]string, len(rows))
	for i, row := range rows {
		ids[i] = hashID(key(int(row)))
	}
	return ids, nil
}

// postpone moves the waiting rows to the pending table, as far as that is possible.
func (p *part) postpone(ctx context.Context) error {
	s, rows := p.sink, p.waiting
	if len(rows) == 0 || !s.postpones() {
		return nil
	}
	if !s.pending.usable {
		for i := range rows {
			rows[i].Why = fmt.Errorf("%w (to retry such rows, allow the user to create, read and write table %s)", rows[i].Why, s.pending.PendingTable())
		}
		return nil
	}
	p.waiting = nil
	p.notifyPending()
	p.sortRows(rows)
	return eachBatch(rows, func(b *batch.Batch, numbers []int32, group []connector.RefusedRow) error {
		ids, err := s.pendingIDs(b, numbers)
		if err != nil {
			return err
		}
		return p.insertPending(ctx, group, ids)
	})
}

func (p *part) insertPending(ctx context.Context, rows []connector.RefusedRow, ids []string) error {
	var frames frame.StoredEncoder
	var values []byte
	owner, now, one := p.sink.owner(), time.Now().UnixMilli(), batch.NewBuilder(rows[0].Of.Schema)
	for i, row := range rows {
		appendChanges(one, row.Of, []int32{int32(row.Row)})
		b := one.Finish("", 0)
		chunk, err := rowbuffer.EncodeChanges(&frames, b)
		if b.Release(); err != nil || base64.StdEncoding.EncodedLen(len(chunk)) > maxPendingRowBytes {
			p.waiting = append(p.waiting, row)
		} else {
			values = fmt.Appendf(values, ",('%s','%s',%d,%t,'%s')", owner, ids[i], now, kindOf(row.Of, row.Row) == deletes, base64.StdEncoding.EncodeToString(chunk))
		}
		if len(values) >= maxPendingRowBytes || len(values) > 0 && i == len(rows)-1 {
			if err := p.to.Run(ctx, "INSERT INTO "+p.sink.pending.PendingTable()+" (owner, id, since, is_delete, chunk) VALUES "+string(values[1:])); err != nil {
				return err
			}
			values = values[:0]
			connector.ReportProgress(ctx)
		}
	}
	return nil
}
