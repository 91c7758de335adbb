package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/connector"
)

// maxQueuedBytes bounds the statements of one round trip.
const maxQueuedBytes = 1 << 20

var mirrorDialect = mirrorsink.Dialect{
	Quote: quote, Literal: stringLiteral, TransactionalDDL: true,
	SameName:   func(a, b string) bool { return a == b },
	StoredName: func(name string) string { return strings.ToValidUTF8(name[:min(len(name), maxName)], "") },
	Widens:     func(from, to string) bool { return capacityOf(to).Holds(capacityOf(from)) },
	// Autovacuum yields its lock only after deadlock_timeout, which defaults to one second.
	BeforeDDL:     []string{"SET LOCAL lock_timeout = '2s'"},
	IsLockTimeout: func(err error) bool { return codeOf(err) == lockNotAvailable },
	Upsert: func(key, column string) string {
		return fmt.Sprintf("ON CONFLICT (%s) DO UPDATE SET %s = EXCLUDED.%[2]s", key, column)
	},
}

// stringLiteral relies on standard_conforming_strings.
func stringLiteral(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// mirrorSession implements mirrorsink.Session.
type mirrorSession struct {
	*link
	options mirrorsink.Config
	// asReplica is set if foreign keys and ordinary triggers are skipped, as in logical replication.
	asReplica bool
	// hasPolicies is set if row-level security applies to a table of the schema, so that deletes must be verified.
	hasPolicies bool
	builtIn     map[string]bool // whether types exist

	queue       pgconn.Batch
	queuedBytes int
}

func newMirrorSink(cfg mirrorsink.Config) (connector.Sink, error) {
	marks, err := cfg.Marks.Quoted(quote)
	if err != nil {
		return nil, err
	}
	l := &link{linkConn: &linkConn{}, cfg: &SinkConfig{Server: Server{cfg.Server}, Marks: cfg.Marks}, marks: marks}
	return mirrorsink.New(cfg, mirrorDialect, &mirrorSession{link: l, options: cfg})
}

func (s *mirrorSession) qualified(table string) string {
	return quote(s.options.Schema) + "." + quote(table)
}

func (s *mirrorSession) Open(ctx context.Context) (err error) {
	if s.conn != nil && !s.conn.IsClosed() {
		return nil
	}
	s.queue, s.queuedBytes, s.builtIn = pgconn.Batch{}, 0, map[string]bool{}
	if s.conn, err = s.cfg.Server.connect(ctx, nil); err == nil {
		err = s.setUp(ctx)
	}
	if err != nil {
		s.Close()
	}
	return s.cfg.Server.explain(err)
}

const replicaRole = "SET LOCAL session_replication_role = replica"

func (s *mirrorSession) setUp(ctx context.Context) error {
	schema := quote(s.options.Schema)
	found, err := query(ctx, s.conn, "SELECT to_regnamespace($1) IS NULL, "+
		"EXISTS (SELECT FROM pg_class WHERE relnamespace = to_regnamespace($1) AND relrowsecurity AND row_security_active(oid))", schema)
	if err == nil && isTrue(found[0][0]) {
		_, err = query(ctx, s.conn, "CREATE SCHEMA IF NOT EXISTS "+schema)
	}
	if err == nil {
		_, err = createIfMissing(ctx, s.conn, s.qualified(mirrorsink.StateTable), "(table_name text PRIMARY KEY, state text NOT NULL)")
	}
	if err == nil {
		_, err = createIfMissing(ctx, s.conn, s.qualified(mirrorsink.KeyTable), `(table_name text COLLATE "C", key_hash bytea, PRIMARY KEY (table_name, key_hash))`)
	}
	if codeOf(err) == noRight {
		return connector.Permanentf(err, "user %q cannot create the tables of schema %s; have an administrator run: CREATE SCHEMA IF NOT EXISTS %[2]s; GRANT USAGE, CREATE ON SCHEMA %[2]s TO %s",
			s.cfg.Server.User, schema, quote(s.cfg.Server.User))
	} else if err != nil {
		return err
	}
	if s.hasPolicies = isTrue(found[0][1]); !s.options.EnforceForeignKeys {
		_, err = query(ctx, s.conn, replicaRole)
		if s.asReplica = err == nil; err != nil && codeOf(err) != noRight {
			return err
		}
	}
	return s.MakeMarks(ctx)
}

// plannerSettings keep the server from scanning a table, or compiling a plan, for each few thousand keys.
const plannerSettings = "SELECT set_config('random_page_cost', '0.1', true), set_config('jit', 'off', true)"

func (s *mirrorSession) Begin(context.Context) error {
	lock := "SELECT pg_advisory_xact_lock(hashtext('weir_mirror'), hashtext(" + stringLiteral(s.options.Schema) + "))"
	for _, sql := range []string{readCommitted, localTimeout, localSettings, plannerSettings, "SET CONSTRAINTS ALL IMMEDIATE", lock, "SET LOCAL lock_timeout = '10s'"} {
		s.add(sql, nil, nil)
	}
	if s.asReplica {
		s.add(replicaRole, nil, nil)
	}
	return nil
}

// Unlock does nothing, because the lock ends with the transaction.
func (*mirrorSession) Unlock(context.Context) {}

func (s *mirrorSession) EnforcesForeignKeys() bool { return !s.asReplica }

// add queues a statement with binary parameters.
func (s *mirrorSession) add(sql string, values [][]byte, types []uint32) {
	s.queue.ExecParams(sql, values, types, []int16{1}, nil)
	s.queuedBytes += len(sql)
	for _, v := range values {
		s.queuedBytes += len(v)
	}
}

func (s *mirrorSession) Queue(ctx context.Context, sql string) error {
	s.add(sql, nil, nil)
	return s.limitQueue(ctx)
}

func (s *mirrorSession) limitQueue(ctx context.Context) error {
	if s.queuedBytes < maxQueuedBytes {
		return nil
	}
	return s.Sync(ctx)
}

// send executes the queued statements, and returns the rows of the last one.
func (s *mirrorSession) send(ctx context.Context) ([][][]byte, error) {
	if s.queuedBytes == 0 {
		return nil, nil
	}
	results, err := s.conn.ExecBatch(ctx, &s.queue).ReadAll()
	if s.queue, s.queuedBytes = (pgconn.Batch{}), 0; err != nil {
		return nil, s.cfg.Server.explain(err)
	}
	return results[len(results)-1].Rows, nil
}

func (s *mirrorSession) Sync(ctx context.Context) error {
	_, err := s.send(ctx)
	return err
}

func (s *mirrorSession) Run(ctx context.Context, sql string) error {
	_, err := s.Query(ctx, sql)
	return err
}

func (s *mirrorSession) Query(ctx context.Context, sql string) ([][][]byte, error) {
	s.add(sql, nil, nil)
	return s.send(ctx)
}

func (*mirrorSession) IsTableError(err error) bool {
	const hasDependents = "2BP01"
	return errors.Is(err, connector.ErrPermanent) || refusal(err) != nil || codeOf(err) == hasDependents || codeOf(err) == wrongState
}
