package mysql

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

func captureOf(t testing.TB, cfg CaptureConfig) *Capture {
	t.Helper()
	if cfg.Server.Dial == nil {
		cfg.Server = server(t)
	}
	if cfg.Schema == nil {
		cfg.Schema = databasetest.Schema
	}
	if cfg.Key == nil {
		cfg.Key = []string{"n"}
	}
	if cfg.Start == "" {
		cfg.Start = Initial
	}
	return NewCapture(cfg)
}

func TestTheInitialSnapshotPrecedesChanges(t *testing.T) {
	s := mysqltest.Shared(t)
	name, other := s.Table(t, "s text, n bigint PRIMARY KEY"), s.Table(t, "n int")
	s.Exec(t, "INSERT INTO "+name+" (n, s) VALUES (2, 'b'), (1, 'a')")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name("shop." + name)}), nil)
	s.Exec(t, "BEGIN; INSERT INTO "+name+" (n, s) VALUES (3, 'c'); UPDATE "+name+" SET s = NULL WHERE n = 1; INSERT INTO "+other+" VALUES (1); COMMIT")
	s.Exec(t, "BEGIN; DELETE FROM "+name+"; ROLLBACK; UPDATE "+name+" SET n = 4 WHERE n = 2; DELETE FROM "+name+" WHERE n = 3")
	databasetest.Same(t, f.Take(7), []string{`+{"n":1,"s":"a"}`, `+{"n":2,"s":"b"}`, `+{"n":3,"s":"c"}`, `~{"n":1,"s":null}`, `-{"n":2,"s":null}`, `~{"n":4,"s":"b"}`, `-{"n":3,"s":null}`})
	for !f.Last.Drained {
		if more := f.Changes(); more != nil {
			t.Errorf("more has come: %q", more)
		}
	}
	at := f.Position()
	t.Logf("position %s", at)
	s.Exec(t, "INSERT INTO "+name+" VALUES ('d', 5), ('e', 6)")
	databasetest.Same(t, databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name)}), at).Take(2), []string{`+{"n":5,"s":"d"}`, `+{"n":6,"s":"e"}`})
	late := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Start: Latest}), nil)
	for !late.Last.Drained {
		late.Changes()
	}
	s.Exec(t, "DELETE FROM "+name+" WHERE n = 5")
	databasetest.Same(t, late.Take(1), []string{`-{"n":5,"s":null}`})
}

func TestAnUndecodableUpdateDeletesTheOutdatedRow(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, v bigint")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 1)")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: schema.MustParse("n:int64,v:int32?")}), nil)
	databasetest.Same(t, f.Take(1), []string{`+{"n":1,"v":1}`})
	s.Exec(t, "UPDATE "+name+" SET v = 3000000000; UPDATE "+name+" SET v = 2")
	databasetest.Same(t, f.Take(2), []string{`-{"n":1,"v":null}`, `~{"n":1,"v":2}`})
}

func TestATableIsTheSameAfterAnyInterruptions(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "INSERT INTO "+name+" SELECT n, repeat(n, 3000) FROM "+s.Numbers(t, 300))
	databasetest.Mirror(t, captureOf(t, CaptureConfig{Table: Name(name)}), func(random *rand.Rand) {
		var sql strings.Builder
		for range 1 + random.IntN(20) {
			n := 1 + random.IntN(400)
			switch random.IntN(4) {
			case 0:
				fmt.Fprintf(&sql, "DELETE FROM %s WHERE n = %d;", name, n)
			case 1:
				fmt.Fprintf(&sql, "UPDATE IGNORE %s SET n = -n WHERE n > %d AND n < %d;", name, n, n+3)
			default:
				fmt.Fprintf(&sql, "REPLACE INTO %s VALUES (%d, repeat('%d', %d));", name, n, random.IntN(1000), 1+random.IntN(4000))
			}
		}
		s.Exec(t, "BEGIN;"+sql.String()+"COMMIT")
	}, func(n int, text string) {
		s.Exec(t, fmt.Sprintf("REPLACE INTO %s VALUES (%d, '%s')", name, n, text))
	}, func() []string { return s.Rows(t, "SELECT n, s FROM "+name) })
}

// A value from the binlog equals the one that SELECT returns.
func TestBinlogValuesEqualTableValues(t *testing.T) {
	s := mysqltest.Shared(t)
	for _, c := range []struct{ types, columns, values string }{
		{allTypes, allColumns, ""},
		{"id int PRIMARY KEY, a smallint unsigned, b mediumint, c mediumint unsigned, d int unsigned, e tinyint unsigned, y year", "id:int32,a:int32,b:int32,c:int32,d:int64,e:int16,y:int32",
			"(1, 65535, -8388608, 16777215, 4294967295, 255, 2024), (2, 0, -1, 0, 0, 0, 1901)"},
		{"id int PRIMARY KEY, a decimal(4,2), b decimal(10,0), c decimal(20,10), d decimal(30,30), e decimal(9,9)", "id:int32,a:utf8?,b:utf8?,c:utf8?,d:utf8?,e:utf8?",
			"(1, -12.34, 1234567890, -1234567890.0123456789, 0.123456789012345678901234567890, -0.000000001), (2, 0, 0, 0, 0, 0), (3, 99.99, -1, 0.1, -0.1, 0.1)"},
		{"id int PRIMARY KEY, a time, b time(1), c time(3), d time(6), e datetime, f datetime(2), g datetime(4), h timestamp NULL, i timestamp(3) NULL, j date", "id:int32,a:utf8?,b:utf8?,c:utf8?,d:utf8?,e:utf8?,f:utf8?,g:utf8?,h:utf8?,i:utf8?,j:utf8?",
			"(1, '-838:59:59', '-00:00:00.5', '-12:34:56.789', '-00:00:01.000001', '1000-01-01', '2024-02-29 23:59:59.99', '9999-12-31 23:59:59.9999', '2038-01-19 03:14:07', '1970-01-01 00:00:01.5', '0001-01-01')," +
				"(2, '100:00:00', '00:00:00.1', '23:00:00.001', '838:59:59', NULL, '2024-01-01', '2024-01-01 00:00:00.0001', '2024-07-01 12:00:00', NULL, '2024-12-31')"},
		{"id binary(4) PRIMARY KEY, a char(3), b char(100) CHARACTER SET utf8mb4, c varchar(300) CHARACTER SET utf8mb4, d text CHARACTER SET cp1251, e set('a','b''c','d'), f mediumtext, g longblob, h char(5) CHARACTER SET ucs2",
			"id:binary,a:utf8?,b:utf8?,c:utf8?,d:utf8?,e:utf8?,f:utf8?,g:utf8?,h:utf8?",
			"(x'01020000', 'a b', repeat('ж', 100), repeat('é', 300), 'Жизнь', 'a,d', repeat('x', 70000), 'bytes', 'Ω'), (x'00000000', '', '', '', '', '', '', '', ''), (x'01000000', NULL, NULL, NULL, NULL, 'b''c', NULL, NULL, NULL)"},
		{"id int PRIMARY KEY, j json", "id:int32,j:utf8?", `(1, '{"a": [1, -70000, 5000000000, 18446744073709551615, 1.5, null, true, false, "é\\"\\n"], "b": {"": {}}, "c": []}'), (2, '"text"'), (3, '7'), (4, 'null'), ` +
			`(5, concat('{"long": "', repeat('x', 70000), '", "more": [100000, 1]}')), (6, NULL), (7, '[20.0, 1234567.5, 1e15, 1e-7, -0.0, 6.02e23, "<a, b: & \\u2028>"]'), ` +
			`(8, JSON_ARRAY(1.50, CAST('2024-02-29' AS date), CAST('2024-02-29 01:02:03' AS datetime), CAST('01:02:03' AS time)))`},
		{"id int PRIMARY KEY, a decimal(8,2) zerofill, b decimal(3,0) zerofill, c decimal(2,2) zerofill, d int zerofill, e text CHARACTER SET latin1, f float", "id:int32,a:utf8?,b:utf8?,c:utf8?,d:utf8?,e:utf8?,f:utf8?",
			"(1, 4.2, 7, 0.5, 42, _latin1 x'61808190e9', 0.1), (2, 0, 0, 0, 0, '', 0), (3, 999999.99, 999, 0.99, 1, NULL, 1e20)"},
		{`id int PRIMARY KEY, a time(2), b enum('x\\y', 'é') CHARACTER SET latin1, c bit(64)`, "id:int32,a:utf8?,b:utf8?,c:utf8?", "(1, '00:00:00', 1, x'ffffffffffffffff'), (2, '01:00:00', 2, 1)"},
	} {
		name, columns := s.Table(t, c.types), schema.MustParse(c.columns)
		f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Schema: columns, Key: []string{"id"}}), nil)
		if s.Exec(t, "SET time_zone = '+00:00'"); c.values == "" {
			databasetest.Put(t, sinkOf(t, SinkConfig{Table: Name(name), Schema: columns}), 1, databasetest.Made(t, columns, allValues, `{"id":2}`))
		} else {
			s.Exec(t, "SET time_zone = '+00:00'; INSERT INTO "+name+" VALUES "+c.values)
		}
		n := len(s.Rows(t, "SELECT id FROM "+name))
		logged := f.Take(n)
		if len(f.Last.Rejected) > 0 {
			t.Errorf("rejected: %+v", f.Last.Rejected)
		}
		read := databasetest.Follow(t, NewScan(ScanConfig{Server: server(t), Table: Name(name), Schema: columns, Splits: 1}), nil).Take(n)
		databasetest.Same(t, databasetest.Sorted(logged), databasetest.Sorted(read))
	}
}

func TestUncapturableTablesAreRejectedWithAHint(t *testing.T) {
	s := mysqltest.Shared(t)
	s.Exec(t, "DROP USER IF EXISTS watcher; CREATE USER watcher@'%' IDENTIFIED BY 'watcher'; GRANT SELECT ON shop.* TO watcher@'%'")
	plain, keyed := s.Table(t, "n bigint, s text"), s.Table(t, "n bigint PRIMARY KEY, s text")
	watcher := server(t)
	watcher.User, watcher.Password = "watcher", "watcher"
	open := func(cfg CaptureConfig, want string) {
		t.Helper()
		if _, err := captureOf(t, cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil); !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	open(CaptureConfig{Table: Name(plain)}, "no primary key or unique index whose columns are exactly (n)")
	open(CaptureConfig{Table: Name(keyed), Server: watcher}, "REPLICATION SLAVE")
	settings := []struct{ set, back, want string }{
		{"binlog_format = 'MIXED'", "binlog_format = 'ROW'", "SET GLOBAL binlog_format = 'ROW'"},
		{"binlog_row_image = 'MINIMAL'", "binlog_row_image = 'FULL'", "SET GLOBAL binlog_row_image = 'FULL'"},
	}
	for _, c := range settings {
		s.Exec(t, "SET GLOBAL "+c.set)
		open(CaptureConfig{Table: Name(keyed)}, c.want)
		s.Exec(t, "SET GLOBAL "+c.back)
	}
}

func TestPurgedChangesAreDataLoss(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 'a')")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name)}), nil)
	f.Take(1)
	for !f.Last.Drained {
		f.Changes()
	}
	at := f.Position()
	next := func(policy connector.LostPolicy) (*databasetest.Follower, error) {
		f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), OnDataLost: policy}), at)
		if policy == connector.SkipLoss {
			return f, nil
		}
		for {
			if _, err := f.Next(f.Ctx); err != nil {
				return nil, err
			}
		}
	}
	refuses := func(want string) {
		t.Helper()
		var lost *connector.DataLost
		if _, err := next(connector.FailOnLoss); !errors.As(err, &lost) || !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	s.Exec(t, "TRUNCATE "+name+"; INSERT INTO "+name+" VALUES (2, 'b')")
	refuses("TRUNCATE")
	f, _ = next(connector.SkipLoss)
	databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":"b"}`})
	if f.Skipped == nil {
		t.Error("nobody is told of what was lost")
	}
	s.Exec(t, "SET SESSION binlog_format = 'STATEMENT'; UPDATE "+name+" SET s = 'c'; SET SESSION binlog_format = 'ROW'")
	at = f.Position()
	refuses("contains the statement \"UPDATE " + name)
	s.Exec(t, "FLUSH BINARY LOGS; INSERT INTO "+name+" VALUES (3, 'd'); FLUSH BINARY LOGS")
	for begun := time.Now(); len(s.Rows(t, "SHOW BINARY LOGS")) > 1; {
		s.Exec(t, "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
		if time.Since(begun) > databasetest.Deadline {
			t.Fatal("the server keeps its log")
		}
	}
	refuses("is no longer available")
	f, _ = next(connector.SkipLoss)
	databasetest.Replica{`{"n":1`: `{"n":1,"s":"a"}`}.Await(f, `{"n":2,"s":"c"}`, `{"n":3,"s":"d"}`)
}

func TestChangedColumnsAreNamedInErrors(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n int PRIMARY KEY, gone int, s text")
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name)}), nil)
	s.Exec(t, "INSERT INTO "+name+" VALUES (1, 1, 'a')")
	databasetest.Same(t, f.Take(1), []string{`+{"n":1,"s":"a"}`})
	s.Exec(t, "ALTER TABLE "+name+" ADD more text")
	s.Exec(t, "INSERT INTO "+name+" VALUES (2, 2, 'b', 'x')")
	databasetest.Same(t, f.Take(1), []string{`+{"n":2,"s":"b"}`})
	s.Exec(t, "SET GLOBAL binlog_row_metadata = 'FULL'")
	defer s.Exec(t, "SET GLOBAL binlog_row_metadata = DEFAULT")
	s.Exec(t, "ALTER TABLE "+name+" DROP gone, MODIFY n bigint; INSERT INTO "+name+" VALUES (3000000000, 'c', 'x'); ALTER TABLE "+name+" RENAME COLUMN s TO words; INSERT INTO "+name+" VALUES (4, 'd', 'x')")
	_, err := f.Next(f.Ctx)
	for err == nil {
		_, err = f.Next(f.Ctx)
	}
	if !errors.Is(err, connector.ErrPermanent) || !strings.Contains(err.Error(), `has no column "s"; its columns are n, words, more`) {
		t.Errorf("%v", err)
	}
}

func TestCaptureSurvivesAServerRestart(t *testing.T) {
	s := mysqltest.Shared(t)
	name := s.Table(t, "n bigint PRIMARY KEY, s text")
	at := server(t)
	at.Log = slog.New(slog.DiscardHandler)
	f := databasetest.Follow(t, captureOf(t, CaptureConfig{Table: Name(name), Server: at}), nil)
	for n := range 3 {
		s.Exec(t, fmt.Sprintf("INSERT INTO %s VALUES (%d, 'x')", name, n))
		databasetest.Same(t, f.Take(1), []string{fmt.Sprintf(`+{"n":%d,"s":"x"}`, n)})
		s.Kill()
		if err := s.Start(); err != nil {
			t.Fatal(err)
		}
	}
}

// BenchmarkCapture reads changes that are already in the binlog: one row each, 1,000 per transaction.
func BenchmarkCapture(b *testing.B) {
	s := mysqltest.Shared(b)
	name := s.Table(b, "id bigint PRIMARY KEY, customer varchar(40), amount decimal(10,2), at timestamp(6) NULL, note text")
	columns := schema.MustParse("id:int64,customer:utf8,amount:decimal(10,2),at:timestamp,note:utf8?")
	r, err := captureOf(b, CaptureConfig{Table: Name(name), Schema: columns, Key: []string{"id"}, Start: Latest}).Open(b.Context(), connector.Split{ID: changesSplit}, nil)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	for from, thousand := 0, s.Numbers(b, 1000); from < b.N; from += 1000 {
		s.Exec(b, fmt.Sprintf("INSERT INTO %s SELECT n + %d, concat('customer ', n), n / 100, now(), repeat('x', 40) FROM %s", name, from, thousand))
	}
	b.ReportAllocs()
	b.ResetTimer()
	for n := 0; n < b.N; {
		f, err := r.Next(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		if f.Batch != nil {
			n += f.Batch.Len()
			f.Batch.Release()
		}
	}
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "changes/s")
}
