package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink"
	"github.com/weirstream/weir/platform/record/connector"
)

var mirrorDialect = mirrorsink.Dialect{
	Quote: quote, Literal: text, SameName: strings.EqualFold, Widens: widensType,
	BeforeDDL:     []string{"SET SESSION lock_wait_timeout = 2"},
	IsLockTimeout: func(err error) bool { return numberOf(err) == lockWaitTimeout },
	Upsert: func(_, column string) string {
		return fmt.Sprintf("ON DUPLICATE KEY UPDATE %s = VALUES(%[1]s)", column)
	},
}

// mirrorSession implements mirrorsink.Session.
type mirrorSession struct {
	*link
	options    mirrorsink.Config
	maria      bool
	collations map[string]bool
	locked     bool
	// queue is sent as one compound statement, which only MariaDB supports.
	queue []byte
}

func newMirrorSink(cfg mirrorsink.Config) (connector.Sink, error) {
	l := &link{linkConn: &linkConn{}, cfg: &SinkConfig{Server: Server{cfg.Server}, Marks: cfg.Marks}}
	return mirrorsink.New(cfg, mirrorDialect, &mirrorSession{link: l, options: cfg})
}

func (s *mirrorSession) qualified(table string) string {
	return quote(s.options.Schema) + "." + quote(table)
}

func (s *mirrorSession) Open(ctx context.Context) (err error) {
	if s.conn != nil && !s.conn.broken {
		return nil
	}
	s.Close()
	s.queue, s.locked = nil, false
	if s.conn, err = s.cfg.Server.connect(ctx); err == nil {
		err = s.setUp(ctx)
	}
	if err != nil {
		s.Close()
	}
	return err
}

func (s *mirrorSession) setUp(ctx context.Context) error {
	rows, err := s.Query(ctx, "SELECT COLLATION_NAME, VERSION() LIKE '%MariaDB%' FROM "+collationTable)
	if err != nil {
		return err
	}
	s.collations = map[string]bool{}
	for _, row := range rows {
		s.collations[string(row[0])], s.maria = true, string(row[1]) == "1"
	}
	statements := []string{writeIsolation, "SET SESSION lock_wait_timeout = 10, innodb_lock_wait_timeout = 10"}
	if !s.options.EnforceForeignKeys {
		statements = append(statements, "SET foreign_key_checks = 0")
	}
	states, keys := s.qualified(mirrorsink.StateTable), s.qualified(mirrorsink.KeyTable)
	if s.conn.check(ctx, "SELECT 1 FROM "+states+", "+keys) != nil {
		const options = " ENGINE = InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"
		statements = append(statements, "CREATE DATABASE IF NOT EXISTS "+quote(s.options.Schema),
			"CREATE TABLE IF NOT EXISTS "+states+" (table_name VARCHAR(190) PRIMARY KEY, state LONGTEXT NOT NULL)"+options,
			"CREATE TABLE IF NOT EXISTS "+keys+" (table_name VARCHAR(64), key_hash BINARY(16), PRIMARY KEY (table_name, key_hash))"+options)
	}
	for _, sql := range statements {
		if err := s.Run(ctx, sql); numberOf(err) == databaseDenied {
			return connector.Permanentf(err, "user %q cannot create the tables of database %s; have an administrator run: GRANT ALL ON %[2]s.* TO %s",
				s.cfg.Server.User, quote(s.options.Schema), text(s.cfg.Server.User))
		} else if err != nil {
			return err
		}
	}
	return s.MakeMarks(ctx)
}

func (s *mirrorSession) lockName() string {
	return text(database.Short("weir_mirror."+s.options.Schema, 64))
}

// Begin takes a lock that outlasts the transaction, so it also waits for the DDL of a client that has disconnected.
func (s *mirrorSession) Begin(ctx context.Context) error {
	if !s.locked {
		rows, err := s.Query(ctx, "SELECT GET_LOCK("+s.lockName()+", 30)")
		if err != nil {
			return err
		}
		if s.locked = string(rows[0][0]) == "1"; !s.locked {
			return &connector.Fault{Text: fmt.Sprintf("another connection is writing database %s; find it with SELECT IS_USED_LOCK(%s)", s.options.Schema, s.lockName())}
		}
	}
	return s.link.Begin(ctx)
}

func (s *mirrorSession) Unlock(ctx context.Context) {
	if s.locked = false; s.Run(ctx, "DO RELEASE_LOCK("+s.lockName()+")") != nil {
		s.Close()
	}
}

func (s *mirrorSession) EnforcesForeignKeys() bool { return s.options.EnforceForeignKeys }

// maxQueuedBytes bounds a compound statement.
const maxQueuedBytes = 256 << 10

func (s *mirrorSession) Queue(ctx context.Context, sql string) error {
	// A savepoint must exist even if the server rejects the compound statement as a whole.
	if !s.maria || len(s.queue)+len(sql) > maxQueuedBytes || strings.HasPrefix(sql, "SAVEPOINT ") {
		return s.Run(ctx, sql)
	}
	s.queue = append(append(s.queue, sql...), ';')
	return nil
}

func (s *mirrorSession) Sync(ctx context.Context) error {
	if len(s.queue) == 0 {
		return nil
	}
	sql := "BEGIN NOT ATOMIC " + string(s.queue) + " END"
	s.queue = s.queue[:0]
	return s.link.Run(ctx, sql)
}

func (s *mirrorSession) Run(ctx context.Context, sql string) error {
	if err := s.Sync(ctx); err != nil {
		return err
	}
	return s.link.Run(ctx, sql)
}

func (s *mirrorSession) Query(ctx context.Context, sql string) ([][][]byte, error) {
	if err := s.Sync(ctx); err != nil {
		return nil, err
	}
	rows, err := s.conn.all(ctx, sql)
	return rows, s.cfg.Server.explain(err)
}

// definitionErrors are caused by the definition of a table, although their SQLSTATE is generic.
var definitionErrors = []uint16{
	1005, 1025, 1117, 1709, // it cannot be created or rebuilt, or is too wide
	1288, 1347, 1356, 1442, 1449, 1471, // views and triggers
	1291, 1503, 1845, 1846, 3750, 3855, // labels, partitions and unsupported changes
	1553, 1828, 1829, 1830, 1832, 1833, 3730, 3780, // foreign keys
	1901, 3106, 3108, 3837, 3959, // generated columns, functional indexes and checks
}

func (s *mirrorSession) IsTableError(err error) bool {
	return errors.Is(err, connector.ErrPermanent) || s.Refusal(err) != nil || slices.Contains(definitionErrors, numberOf(err))
}
