package redis

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	goredis "github.com/redis/go-redis/v9"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/connector"
)

// SinkConfig configures a sink that writes either a stream or one hash per key.
type SinkConfig struct {
	Server    Server
	Schema    *schema.Schema
	Stream    string
	MaxLength int64    // approximate limit of the stream; 0 means none
	Prefix    string   // of hash names
	Key       []string // the columns whose values follow the prefix
	Guarantee connector.Guarantee
	Marks     string // the prefix of marker keys
}

// NewSink returns a sink that connects when it is first used.
func NewSink(cfg SinkConfig) (*database.Sink, error) {
	name := "stream " + cfg.Stream
	if cfg.Stream == "" {
		name = "hashes " + cfg.Prefix + "…"
	}
	return database.NewSink(database.SinkConfig{Table: name, Schema: cfg.Schema, Key: cfg.Key, Guarantee: cfg.Guarantee, Log: cfg.Server.Log,
		Link: func() database.Link { return &link{cfg: &cfg} }})
}

// link implements database.Link. A transaction is MULTI and EXEC with a WATCH on the writer's marker key, so that
// concurrent attempts cannot both apply it.
type link struct {
	cfg    *SinkConfig
	client *client
	tx     *transaction   // nil outside of a transaction
	kept   []*batch.Batch // those of the open transaction, or those that the last *connector.Refused refers to

	ignoresRejections bool
}

// transaction is an open MULTI block.
type transaction struct {
	conn    *goredis.Conn
	marker  string                 // the name of the marker key
	before  string                 // its value before the transaction
	queued  int                    // number of commands so far
	guarded map[int]guardedRow     // by the index of the command
	refused []connector.RefusedRow // rows that were not sent
}

func (tx *transaction) unmark(ctx context.Context) error {
	return tx.conn.Do(ctx, "set", tx.marker, tx.before).Err()
}

// Open connects unless the link is connected.
func (l *link) Open(ctx context.Context) error {
	if l.client.usable() {
		return nil
	}
	l.Close()
	c, err := l.cfg.Server.connect(ctx)
	if err == nil && l.cfg.Stream != "" {
		err = c.checkStream(ctx, l.cfg.Stream)
	}
	if err != nil {
		c.close()
		return err
	}
	l.client = c
	return nil
}

// Close disconnects, which discards an open transaction.
func (l *link) Close() {
	l.client.close()
	l.client = nil
	l.endTransaction()
	l.releaseKept()
}

func (l *link) endTransaction() {
	if l.tx != nil {
		_ = l.tx.conn.Close()
		l.tx = nil
	}
}

func (l *link) releaseKept() {
	for _, b := range l.kept {
		b.Release()
	}
	l.kept = nil
}

// markPrefix returns the prefix of marker keys. In a cluster, they must be in the same slot as the data.
func (l *link) markPrefix() (string, error) {
	tag := cmp.Or(hashTag(l.cfg.Stream), l.cfg.Stream, hashTag(l.cfg.Prefix))
	switch {
	case !l.client.clustered() || tag != "" && tag == hashTag(l.cfg.Marks):
		return l.cfg.Marks, nil
	case tag == "":
		return "", connector.Permanentf(nil, "exactly-once delivery to Redis Cluster requires all hashes to be in one slot: set delivery to at-least-once, or use a prefix with a hash tag, such as {%s}", l.cfg.Prefix)
	}
	return "{" + tag + "}" + l.cfg.Marks, nil
}

// MakeMarks checks that marker keys can be written in the same transaction as the data.
func (l *link) MakeMarks(context.Context) error {
	_, err := l.markPrefix()
	return err
}

// Begin does nothing, because Mark starts the transaction.
func (l *link) Begin(context.Context) error { return nil }

// Mark starts a transaction that records the checkpoint. It returns false if that or a later checkpoint is recorded.
func (l *link) Mark(ctx context.Context, writer string, checkpoint uint64) (newer bool, err error) {
	prefix, err := l.markPrefix()
	if err != nil {
		return false, err
	}
	if l.cfg.Stream != "" { // EXEC would set the marker key even though every XADD fails
		if err := l.client.checkStream(ctx, l.cfg.Stream); err != nil {
			return false, err
		}
	}
	l.releaseKept()
	name := prefix + writer
	err = l.client.call(ctx, func() error {
		conn, err := l.client.dedicated(ctx, name)
		if err != nil {
			return err
		}
		l.tx = &transaction{conn: conn, queued: 1, guarded: map[int]guardedRow{}}
		if err := conn.Do(ctx, "watch", name).Err(); err != nil {
			return err
		}
		text, err := conn.Get(ctx, name).Result()
		if err != nil && !errors.Is(err, goredis.Nil) {
			return err
		}
		if last, err := strconv.ParseUint(text, 10, 64); err == nil && last >= checkpoint {
			return nil
		}
		newer, l.tx.marker, l.tx.before = true, name, text
		if err := conn.Do(ctx, "multi").Err(); err != nil {
			return err
		}
		return conn.Do(ctx, "set", name, checkpoint).Err()
	})
	return newer, err
}

// Run commits or discards the transaction. A transaction that rejects rows restores its marker key, and returns *connector.Refused.
func (l *link) Run(ctx context.Context, command string) error {
	tx := l.tx
	switch {
	case tx != nil && command == "ROLLBACK":
		l.Close()
		return nil
	case tx == nil || command != "COMMIT": // savepoints are unnecessary, because Write never fails for a single row
		return nil
	}
	defer l.endTransaction()
	var results []any
	err := l.client.call(ctx, func() (err error) {
		if len(tx.refused) > 0 && !l.ignoresRejections {
			if err := tx.unmark(ctx); err != nil {
				return err
			}
		}
		if results, err = tx.conn.Do(ctx, "exec").Slice(); errors.Is(err, goredis.Nil) { // the marker key has changed
			return database.ErrTransactionConflict
		}
		for _, result := range results {
			if failed, ok := result.(error); ok {
				// Redis does not roll back. Hashes can be written again, and the XADDs of a transaction all fail alike.
				if err := tx.unmark(ctx); err != nil {
					return err
				}
				return failed
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	for i, result := range results {
		if row, ok := tx.guarded[i]; ok {
			tx.refused = row.appendIfRefused(tx.refused, result)
		}
	}
	if len(tx.refused) == 0 || l.ignoresRejections {
		l.releaseKept()
		return nil
	}
	return refusal(tx.refused)
}

// IgnoreRejections implements database.LateRejecter.
func (l *link) IgnoreRejections(transact func() error) error {
	l.ignoresRejections = true
	defer func() { l.ignoresRejections = false }()
	return transact()
}

// Refusal returns nil, because statements report the rejected rows themselves.
func (l *link) Refusal(error) error { return nil }

func refusal(rows []connector.RefusedRow) error {
	if len(rows) == 0 {
		return nil
	}
	return &connector.Refused{Rows: rows}
}
