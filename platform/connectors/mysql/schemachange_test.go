package mysql

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/connectors/shared/database/databasetest"
	"github.com/weirstream/weir/platform/record/connector"
)

const rowOne = `{"n":1,"s":"a"}`

// scenario is a captured table whose one row has been read. In its SQL, @@@ stands for the table.
type scenario struct {
	*databasetest.Follower
	t       *testing.T
	server  *mysqltest.Server
	cfg     CaptureConfig
	replica databasetest.Replica
}

func newScenario(t *testing.T, columns string) *scenario {
	t.Helper()
	s := &scenario{t: t, server: mysqltest.Shared(t), replica: databasetest.Replica{}}
	s.cfg.Table = Name(s.server.Table(t, "n bigint PRIMARY KEY, "+columns))
	s.exec("INSERT INTO @@@ (n, s) VALUES (1, 'a')")
	s.Follower = databasetest.Follow(t, captureOf(t, s.cfg), nil)
	s.replica.Await(s.Follower, rowOne)
	s.replica.CatchUp(s.Follower)
	return s
}

func (s *scenario) exec(sql string) {
	s.t.Helper()
	s.server.Exec(s.t, strings.ReplaceAll(sql, "@@@", string(s.cfg.Table)))
}

// whileStopped runs SQL between closing the reader and opening a new one at its position.
func (s *scenario) whileStopped(sql string) {
	s.t.Helper()
	at := s.Position()
	_ = s.Close()
	s.exec(sql)
	s.Follower = databasetest.Follow(s.t, captureOf(s.t, s.cfg), at)
}

func TestRowsAreDecodedWithTheDefinitionOfTheirTime(t *testing.T) {
	for _, c := range []struct{ name, columns, sql string }{
		{"enum label inserted", "s enum('a', 'b')", "INSERT INTO @@@ VALUES (2, 'b'); ALTER TABLE @@@ MODIFY s enum('a', 'c', 'b'); INSERT INTO @@@ VALUES (3, 'c')"},
		{"columns reordered", "s char(1), x char(1)", "INSERT INTO @@@ VALUES (2, 'b', 'x'); ALTER TABLE @@@ MODIFY x char(1) AFTER n; INSERT INTO @@@ VALUES (3, 'x', 'c'); ALTER TABLE @@@ ADD y int"},
		{"table swapped", "s char(1), x char(1)", "INSERT INTO @@@ VALUES (2, 'b', 'x'); CREATE TABLE @@@_new (n bigint PRIMARY KEY, x char(1), s char(1)); INSERT INTO @@@_new SELECT n, x, s FROM @@@; " +
			"RENAME TABLE @@@ TO @@@_old, @@@_new TO @@@; INSERT INTO @@@ VALUES (3, 'x', 'c')"},
		{"repeated DDL", "x char(1), s enum('a', 'b')", "ALTER TABLE @@@ DROP x, ADD y char(1), MODIFY s enum('b', 'a') FIRST; INSERT INTO @@@ VALUES ('b', 2, 'y'); " +
			"ALTER TABLE @@@ MODIFY s varchar(9) AFTER y; INSERT INTO @@@ VALUES (3, 'y', 'c'); ALTER TABLE @@@ DROP y"},
		{"repeated DDL with full metadata", "s enum('a', 'b') CHARACTER SET latin1", "SET GLOBAL binlog_row_metadata = 'FULL'; ALTER TABLE @@@ MODIFY s enum('b', 'a') CHARACTER SET latin1; INSERT INTO @@@ VALUES (2, 'b'); " +
			"ALTER TABLE @@@ MODIFY s enum('c', 'a', 'b') FIRST; INSERT INTO @@@ VALUES ('c', 3); SET GLOBAL binlog_row_metadata = DEFAULT"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, c.columns)
			s.whileStopped(c.sql)
			databasetest.Same(t, s.Take(2)[:2], []string{`+{"n":2,"s":"b"}`, `+{"n":3,"s":"c"}`})
		})
	}
}

func TestRestatingACharacterSetKeepsTheDefinitionKnown(t *testing.T) {
	for _, clause := range []string{"modify s varchar(100) character set %s", "MODIFY s varchar(100) COLLATE '%s_bin'", "DEFAULT CHARSET=%s"} {
		s := newScenario(t, "s varchar(20)")
		charset := mysqltest.Shared(t).Rows(t, "SELECT @@character_set_database")[0]
		s.whileStopped("ALTER TABLE @@@ " + fmt.Sprintf(clause, charset) + "; INSERT INTO @@@ VALUES (2, 'b'); ALTER TABLE @@@ ADD z int AFTER n")
		databasetest.Same(t, s.Take(1)[:1], []string{`+{"n":2,"s":"b"}`})
	}
}

func TestAColumnThatMovesToUTF8MB4KeepsTheDefinitionKnown(t *testing.T) {
	s := newScenario(t, "s varchar(20) CHARACTER SET latin1")
	s.whileStopped("ALTER TABLE @@@ MODIFY s varchar(20) CHARACTER SET utf8mb4; INSERT INTO @@@ VALUES (2, 'é👍'); ALTER TABLE @@@ ADD z int AFTER n")
	databasetest.Same(t, s.Take(1)[:1], []string{`+{"n":2,"s":"é👍"}`})
}

func TestRowsBetweenAConversionAndAnUnreadReorderingStopTheSource(t *testing.T) {
	s := newScenario(t, "s char(1), x char(1)")
	s.whileStopped("ALTER TABLE @@@ CONVERT TO CHARACTER SET latin1, MODIFY x char(1) AFTER n; INSERT INTO @@@ VALUES (2, 'x', 'b'); ALTER TABLE @@@ MODIFY x char(1) AFTER s")
	s.Fails("MODIFY x char(1) AFTER s")
	s.cfg.OnDataLost = connector.SkipLoss
	s.whileStopped("DO 0")
	s.replica.Await(s.Follower, rowOne, `{"n":2,"s":"b"}`)
}

func TestValuesChangedByDDLAreCorrectedByASnapshot(t *testing.T) {
	s := newScenario(t, "s char(1), x char(1) DEFAULT 'x'")
	s.exec("ALTER TABLE @@@ CHANGE s x char(1), CHANGE x s char(1)")
	s.replica.Await(s.Follower, `{"n":1,"s":"x"}`)
	s.replica.CatchUp(s.Follower) // the snapshot blocks DDL until it ends
	s.exec("CREATE TABLE @@@_new LIKE @@@; INSERT INTO @@@_new (n, s) VALUES (2, 'y'); RENAME TABLE @@@ TO @@@_old, @@@_new TO @@@")
	s.replica.Await(s.Follower, `{"n":2,"s":"y"}`)
}

func TestADroppedPartitionStopsTheSource(t *testing.T) {
	s := newScenario(t, "s text")
	s.exec("ALTER TABLE @@@ PARTITION BY RANGE (n) (PARTITION low VALUES LESS THAN (5), PARTITION high VALUES LESS THAN MAXVALUE); ALTER TABLE @@@ DROP PARTITION low")
	s.Fails("DROP PARTITION low")
}

func TestCompressedEventsAreRead(t *testing.T) {
	s := newScenario(t, "s text")
	long := strings.Repeat("x", 2000)
	insert := "INSERT INTO @@@ (n, s) VALUES (2, '" + long + "'); "
	if s.server.Maria() {
		s.exec("ALTER TABLE @@@ ADD x varchar(300) COMPRESSED DEFAULT 'x' FIRST; SET GLOBAL log_bin_compress = ON; " + insert + "SET GLOBAL log_bin_compress = OFF")
	} else {
		s.exec("SET binlog_transaction_compression = ON; " + insert + "SET binlog_transaction_compression = OFF")
	}
	databasetest.Same(t, s.Take(1), []string{`+{"n":2,"s":"` + long + `"}`})
	s.whileStopped("DELETE FROM @@@ WHERE n = 1")
	databasetest.Same(t, s.Take(1), []string{`-{"n":1,"s":null}`})
}

func TestXARowsAreEmittedOnlyWhenCommitted(t *testing.T) {
	s := newScenario(t, "s mediumtext")
	s.exec("XA START 'no'; UPDATE @@@ SET s = 'x'; XA END 'no'; XA PREPARE 'no'; XA ROLLBACK 'no'; XA START 'one'; INSERT INTO @@@ VALUES (2, ''); XA END 'one'; XA COMMIT 'one' ONE PHASE")
	databasetest.Same(t, s.Take(1), []string{`+{"n":2,"s":""}`})

	session, err := s.Reader.(cdc.SingleTable).LogReader.(*logReader).server.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer session.hangUp()
	run := func(statements ...string) {
		t.Helper()
		for _, sql := range statements {
			if _, err := session.run(t.Context(), sql); err != nil {
				t.Fatal(err)
			}
		}
	}
	run("XA START 'yes'", "INSERT INTO "+string(s.cfg.Table)+" VALUES (3, ''), (4, NULL)", "XA END 'yes'", "XA PREPARE 'yes'")
	s.exec("INSERT INTO @@@ VALUES (5, 'e')")
	databasetest.Same(t, s.Take(1), []string{`+{"n":5,"s":"e"}`})
	s.whileStopped("DO 0")
	late := databasetest.Follow(t, captureOf(t, s.cfg), nil)
	late.Take(3)
	run("XA COMMIT 'yes'")
	databasetest.Same(t, s.Take(2), []string{`+{"n":3,"s":""}`, `+{"n":4,"s":null}`})
	databasetest.Replica{}.Await(late, rowOne, `{"n":2,"s":""}`, `{"n":3,"s":""}`, `{"n":4,"s":null}`, `{"n":5,"s":"e"}`)

	s.exec("XA START 'big'; UPDATE @@@ SET s = repeat('x', 300000); XA END 'big'; XA PREPARE 'big'; XA ROLLBACK 'big'")
	s.Fails("was rolled back after its rows had been emitted")
}

func TestAPositionWithoutColumnsIsResumed(t *testing.T) {
	s := newScenario(t, "u int, s text")
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(s.Position(), &fields); err != nil {
		t.Fatal(err)
	}
	delete(fields, "columns")
	released, err := json.Marshal(fields)
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for i, clause := range []string{"ADD x int", "RENAME COLUMN u TO v", "DEFAULT CHARSET latin1", "CHANGE x u bigint, CHANGE v x text"} {
		s.exec(fmt.Sprintf("INSERT INTO @@@ (n, s) VALUES (%d, 'é'); ALTER TABLE @@@ %s", i+2, clause))
		want = append(want, fmt.Sprintf(`+{"n":%d,"s":"é"}`, i+2))
	}
	databasetest.Same(t, databasetest.Follow(t, captureOf(t, s.cfg), released).Take(len(want)), want)

	s.exec("ALTER TABLE @@@ CHANGE s x text, CHANGE x s text")
	databasetest.Follow(t, captureOf(t, s.cfg), released).Fails("CHANGE s x text")
}

func TestPartialJSONAndTaggedGTIDs(t *testing.T) {
	s := newScenario(t, "s text")
	if s.server.Maria() || s.server.Rows(t, "SELECT @@gtid_mode")[0] != "ON" {
		t.Skip("requires MySQL with GTIDs")
	}
	s.exec("SET gtid_next = 'AUTOMATIC:tag'; DELETE FROM @@@; SET gtid_next = 'AUTOMATIC'")
	databasetest.Same(t, s.Take(1), []string{`-{"n":1,"s":null}`})
	s.replica.CatchUp(s.Follower)
	long := strings.Repeat("x", 200)
	s.whileStopped(`ALTER TABLE @@@ MODIFY s json; INSERT INTO @@@ VALUES (1, '[1, 2, "` + long + `"]')`)
	s.replica.Await(s.Follower, `{"n":1,"s":"[1, 2, \"`+long+`\"]"}`)
	s.replica.CatchUp(s.Follower)
	s.exec("SET binlog_row_value_options = 'PARTIAL_JSON'; UPDATE @@@ SET s = JSON_SET(s, '$[0]', 3, '$[1]', 4); SET binlog_row_value_options = ''")
	databasetest.Same(t, s.Take(1), []string{`~{"n":1,"s":"[3, 4, \"` + long + `\"]"}`})
}

func TestDDLThatAdjustsValuesIsCorrectedByASnapshot(t *testing.T) {
	for _, c := range []struct{ name, columns, prepare, before, alter, after string }{
		{"enum label case", "s enum('a')", "DO 0", `"a"`, "ALTER TABLE @@@ MODIFY s enum('A')", `"A"`},
		{"trailing spaces", "s varchar(5)", "UPDATE @@@ SET s = 'b '", `"b "`, "ALTER TABLE @@@ MODIFY s char(5)", `"b"`},
		{"non-strict conversion", "s varchar(5)", "UPDATE @@@ SET s = 'ж'", `"ж"`, "SET sql_mode = ''; ALTER TABLE @@@ CONVERT TO CHARACTER SET latin1; SET sql_mode = DEFAULT", `"?"`},
		{"DOUBLE PRECISION", "s varchar(9)", "UPDATE @@@ SET s = '1.2345'; ALTER TABLE @@@ MODIFY s double", `"1.2345"`, "ALTER TABLE @@@ MODIFY s DOUBLE PRECISION(10,2), ALGORITHM=COPY", `"1.23"`},
		{"zerofill", "s varchar(5)", "UPDATE @@@ SET s = '4.2'; ALTER TABLE @@@ MODIFY s decimal(4,2)", `"4.20"`, "ALTER TABLE @@@ MODIFY s decimal(4,2) ZEROFILL", `"04.20"`},
		{"non-strict NOT NULL", "s varchar(5)", "UPDATE @@@ SET s = NULL", "null", "SET sql_mode = ''; ALTER TABLE @@@ MODIFY s varchar(5) NOT NULL; SET sql_mode = DEFAULT", `""`},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, c.columns)
			s.exec(c.prepare)
			s.replica.Await(s.Follower, `{"n":1,"s":`+c.before+`}`)
			s.replica.CatchUp(s.Follower)
			s.exec(c.alter)
			s.replica.Await(s.Follower, `{"n":1,"s":`+c.after+`}`)
		})
	}
}

func TestSystemVersionedTablesAreRejected(t *testing.T) {
	if !mysqltest.Shared(t).Maria() {
		t.Skip("only MariaDB has system versioning")
	}
	s := newScenario(t, "s char(1)")
	s.exec("ALTER TABLE @@@ ADD SYSTEM VERSIONING; UPDATE @@@ SET s = 'b'")
	s.Fails("ADD SYSTEM VERSIONING")
	_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, "system-versioned tables are not supported")
}

func TestRowsAfterTheKeyIsDroppedStopTheSource(t *testing.T) {
	s := newScenario(t, "s char(1)")
	s.exec("ALTER TABLE @@@ DROP PRIMARY KEY; INSERT INTO @@@ VALUES (1, 'b'); DELETE FROM @@@ WHERE s = 'b'")
	s.Fails("has no primary key")
}

func TestRowsDeletedByANewCheckStopTheSource(t *testing.T) {
	if !mysqltest.Shared(t).Maria() {
		t.Skip("only MariaDB has ALTER IGNORE")
	}
	s := newScenario(t, "s char(1)")
	s.exec("ALTER IGNORE TABLE @@@ ADD CHECK (s <> 'a')")
	s.Fails("ADD CHECK")
}

func TestGeneratedColumnsAreCorrectedByASnapshot(t *testing.T) {
	for _, c := range []struct{ name, alter, want string }{
		{"expression", "MODIFY s varchar(20) AS (concat('b', y)) STORED", "b1.26"},
		{"indirect input", "MODIFY x decimal(5,1)", "a1.3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newScenario(t, "x decimal(5,2) DEFAULT 1.26, y varchar(9) AS (concat(x)) STORED, s varchar(20)")
			s.exec("ALTER TABLE @@@ MODIFY s varchar(20) AS (concat('a', y)) STORED")
			s.replica.Await(s.Follower, `{"n":1,"s":"a1.26"}`)
			s.replica.CatchUp(s.Follower)
			s.whileStopped("ALTER TABLE @@@ " + c.alter)
			s.replica.Await(s.Follower, `{"n":1,"s":"`+c.want+`"}`)
		})
	}
}

func TestExpressionsWithEscapesAreEvaluatedAsWritten(t *testing.T) {
	s := newScenario(t, `s varchar(20), g varchar(40) AS (concat(s, 'it''s \\')) STORED`)
	s.exec("FLUSH TABLES") // the sink's session is the first to parse the expression
	rejected := databasetest.Put(t, sinkOf(t, SinkConfig{Table: s.cfg.Table, Key: []string{"n"}}), 1, databasetest.Made(t, databasetest.Schema, `{"n":2,"s":"\\'\\n"}`))
	databasetest.Same(t, append(rejected, s.server.Rows(t, "SELECT g FROM "+string(s.cfg.Table)+" WHERE n = 2")...), []string{`\'\nit's \`})
}

func TestDDLThatCanRemoveRowsIsNoticed(t *testing.T) {
	for _, sql := range []string{
		"ALTER TABLE @@@ PARTITION BY LIST (n) (PARTITION p VALUES IN (1), PARTITION q VALUES IN (2)); ALTER TABLE @@@ REORGANIZE PARTITION p, q INTO (PARTITION p VALUES IN (2))",
		"CREATE TABLE @@@_p (n bigint PRIMARY KEY); INSERT INTO @@@_p VALUES (1); ALTER TABLE @@@ ADD CONSTRAINT @@@_brief FOREIGN KEY (n) REFERENCES @@@_p (n) ON DELETE CASCADE; " +
			"DELETE FROM @@@_p; ALTER TABLE @@@ DROP FOREIGN KEY @@@_brief",
	} {
		s := newScenario(t, "s text")
		s.whileStopped(sql + "; INSERT INTO @@@ VALUES (2, 'b')")
		s.replica.Await(s.Follower, `{"n":2,"s":"b"}`)
		_ = s.Close()
	}
}

func TestARestoredKeyIsNoticed(t *testing.T) {
	for _, restore := range []string{"ALTER TABLE @@@ ADD PRIMARY KEY (n)", "CREATE UNIQUE INDEX u ON @@@ (n)"} {
		s := newScenario(t, "s text")
		s.whileStopped("ALTER TABLE @@@ DROP PRIMARY KEY; INSERT INTO @@@ VALUES (1, 'x'), (2, 'b'); DELETE FROM @@@ WHERE s = 'x'; " + restore)
		s.replica.Await(s.Follower, rowOne, `{"n":2,"s":"b"}`)
	}
}

func TestAMergeEngineIsNoticed(t *testing.T) {
	s := newScenario(t, "s char(1)")
	s.exec("DELETE FROM @@@; ALTER TABLE @@@ ENGINE = MERGE")
	s.Fails("ENGINE = MERGE")
	_, err := captureOf(t, s.cfg).Open(t.Context(), connector.Split{ID: changesSplit}, nil)
	databasetest.Permanent(t, err, "underlying tables")
}

func TestANullTimestampThatDDLReplacesIsCorrected(t *testing.T) {
	s := newScenario(t, "s text")
	s.exec("UPDATE @@@ SET s = NULL; ALTER TABLE @@@ MODIFY s timestamp NULL")
	_ = s.Close()
	s.Follower = databasetest.Follow(t, captureOf(t, s.cfg), nil)
	s.Take(1)
	s.replica.CatchUp(s.Follower)
	if !s.server.Maria() {
		t.Skip("only MariaDB replaces NULL by default")
	}
	s.whileStopped("ALTER TABLE @@@ MODIFY s timestamp NOT NULL")
	if got := s.Take(1)[0]; strings.Contains(got, "null") {
		t.Errorf("got %s, want the current time", got)
	}
}

func TestNoRowIsDecodedWronglyAfterDDLWithoutABinlogEntry(t *testing.T) {
	const pair, move = "s char(1), x char(1) DEFAULT 'x'", "MODIFY x char(1) DEFAULT 'x' AFTER n"
	for i, c := range []struct{ columns, ddl, later string }{
		{pair, move, ""},
		{pair, move, "; ALTER TABLE @@@ ADD y int"},
		{"s enum('a', 'b')", "MODIFY s enum('b', 'a')", ""},
	} {
		s := newScenario(t, c.columns)
		run := []func(string){s.exec, s.whileStopped}[min(i, 1)]
		run("SET sql_log_bin = 0; ALTER TABLE @@@ " + c.ddl + "; SET sql_log_bin = 1; INSERT INTO @@@ (n, s) VALUES (2, 'b')" + c.later)
		for {
			f, err := s.Next(s.Ctx)
			if err != nil {
				databasetest.Permanent(t, err, alteredWithoutBinlog)
				break
			}
			if f.Batch != nil {
				t.Fatalf("%+v: got the rows %q", c, databasetest.Lines(f.Batch))
			}
		}
		s.cfg.OnDataLost = connector.SkipLoss
		s.whileStopped("DO 0")
		s.replica.Await(s.Follower, rowOne, `{"n":2,"s":"b"}`)
	}
}

func TestDDLWithoutABinlogEntryIsFollowedIfTheRowsShowIt(t *testing.T) {
	s := newScenario(t, "s char(1)")
	s.whileStopped("INSERT INTO @@@ VALUES (2, 'b'); SET sql_log_bin = 0; ALTER TABLE @@@ ADD x char(1) AFTER n; SET sql_log_bin = 1; INSERT INTO @@@ VALUES (3, 'x', 'c')")
	databasetest.Same(t, s.Take(2)[:2], []string{`+{"n":2,"s":"b"}`, `+{"n":3,"s":"c"}`})
}
