package syntax

import (
	"strings"
	"testing"
)

func TestQualifiersThatCannotBeIgnored(t *testing.T) {
	const other, same, missing = "cross-namespace", "would be the same table", "database sandbox not found"
	namespaces := Namespaces{Current: "prod", Exists: func(name string) bool { return name == "prod" || name == "staging" }}
	for script, want := range map[string]string{
		"SELECT * FROM staging.t":                                               other,
		"SELECT (SELECT 1 FROM STAGING.public.t)":                               other,
		"INSERT INTO staging.t VALUES (1)":                                      other,
		"DROP TABLE staging.t":                                                  other,
		"SELECT * FROM a.t, b.t":                                                same,
		"SELECT * FROM x.a.t, a.t, y.a.t":                                       same,
		"SELECT * FROM prod.t, b.t":                                             same,
		"INSERT INTO sandbox.t VALUES (1)":                                      missing,
		"CREATE TABLE t (a INT); INSERT INTO sandbox.t VALUES (1)":              missing,
		"CREATE TABLE sandbox.t (a INT); INSERT INTO sandbox.t SELECT * FROM t": same,
		"CREATE TABLE shop.t (a INT); INSERT INTO hive.shop.t VALUES (1)":       "",
		"CREATE VIEW t AS SELECT 1; CREATE VIEW IF NOT EXISTS b.t AS SELECT 2":  same,
		"SELECT * FROM prod.t, t, public.t, default_catalog.default_database.t": "",
		"CREATE VIEW t AS SELECT 1; SELECT * FROM hive.shop.t, shop.t, b.u":     "",
		"INSERT INTO prod.t VALUES (1); SELECT staging.x FROM t AS staging":     "",
		"CREATE DATABASE staging; SELECT * FROM staging.t, default_database.t":  "",
	} {
		if err := Parse(nil, script).CheckQualifiers(namespaces); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Message, want) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}
