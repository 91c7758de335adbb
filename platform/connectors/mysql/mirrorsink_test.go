package mysql

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/shared/mirrorsink/mirrorsinktest"
)

func mirrorDestination(t testing.TB) mirrorsinktest.Database {
	return mirrorsinktest.Database{Server: mysqltest.Shared(t), Address: server(t).Server, Dialect: "mysql", NewSink: newMirrorSink}
}

func TestMirrorSinkScenarios(t *testing.T) { mirrorsinktest.Scenarios(t, mirrorDestination(t)) }

func TestMirrorSinkEqualsItsModel(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { mirrorsinktest.Model(t, mirrorDestination(t), seed, 14) })
	}
}

func TestMirrorSinkKeepsNativeTypesAndAttributes(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	h.Exec("CREATE TABLE @.t (id int AUTO_INCREMENT PRIMARY KEY, s varchar(3) CHARACTER SET latin1 NOT NULL DEFAULT 'x', j json, gone int NOT NULL)")
	h.Snapshot(h.Table("t", "id", "1 id int32 int", "2 s utf8 varchar(3) CHARACTER SET latin1", "3 j utf8 json", "4 gone int32 int", "5 e utf8 enum('a','it''s')"),
		`{"id":1,"s":"é","gone":4}`)
	h.Snapshot(h.Table("t", "id", "1 id int64 bigint", "2 r utf8 varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_unknown", "3 k utf8 json", "5 e utf8 enum('a','it''s','c')",
		"6 d utf8 datetime(2)", "7 u utf8 bigint(20) unsigned"),
		`{"id":1,"r":"😀long","k":"[]","e":"c","d":"0000-00-00 00:00:00","u":"18446744073709551615"}`)
	h.Commit()
	h.ExpectStale()
	h.Exec("INSERT INTO @.t () VALUES ()")
	h.Expect("SELECT * FROM @.t WHERE id = 1", "1 😀long [] 4 c 0000-00-00 00:00:00.00 18446744073709551615")
	h.Expect("SELECT r FROM @.t WHERE id > 1", "x")
}

func TestMirrorSinkKeepsACollationOfSeveralCharacterSets(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	if h.Rows("SELECT COUNT(*) FROM information_schema.COLLATIONS WHERE COLLATION_NAME = 'uca1400_ai_ci'")[0] == "0" {
		t.Skip("requires MariaDB 10.10")
	}
	h.Snapshot(h.Table("t", "id", "1 id int32 int", "2 s utf8 varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_uca1400_ai_ci"), `{"id":1,"s":"Oslo"}`)
	h.Commit()
	h.Expect("SELECT id FROM @.t WHERE s = 'OSLO'", "1")
}

func TestMirrorSinkLimitsTheLockWaitOfDDL(t *testing.T) {
	s := server(t)
	c, err := s.connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.hangUp()
	mirrorsinktest.BlockedDDL(mirrorsinktest.New(t, mirrorDestination(t)), func(sql string) error {
		_, err := c.all(t.Context(), sql)
		return err
	})
}

func TestMirrorSinkFollowsTheCaseOfLabels(t *testing.T) {
	h := mirrorsinktest.New(t, mirrorDestination(t))
	for _, label := range []string{"new", "NEW"} {
		labels := "('" + label + "') COLLATE utf8mb4_general_ci"
		h.Snapshot(h.Table("t", "id", "1 id int32 int", "2 e utf8 enum"+labels, "3 s utf8 set"+labels), fmt.Sprintf(`{"id":1,"e":%q,"s":%[1]q}`, label))
		h.Commit()
		h.Expect("SELECT e, s FROM @.t", label+" "+label)
	}
}

func TestAnInvalidEnumValueDoesNotTruncateTheRestOfItsRow(t *testing.T) {
	for _, key := range []string{"id", ""} {
		h := mirrorsinktest.New(t, mirrorDestination(t))
		h.Exec("CREATE TABLE @.t (id int PRIMARY KEY, e enum('a'), s varchar(3))")
		h.Snapshot(h.Table("t", key, "1 id int32 int", "2 e utf8 enum('a')", "3 s utf8 varchar(9)"), `{"id":1,"e":"","s":"fit"}`, `{"id":2,"e":"","s":"too long"}`)
		h.Commit("too long")
		h.Expect("SELECT id, e + 0, s FROM @.t", "1 0 fit")
	}
}
