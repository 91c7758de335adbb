package sqlfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestDatabasesOfAScript(t *testing.T) {
	const script = `CREATE DATABASE shop COMMENT 'c' WITH ('k' = 'v'); CREATE DATABASE IF NOT EXISTS shop;
		CREATE VIEW home AS SELECT 1 AS n; CREATE VIEW shop.t AS SELECT 2 AS n; USE default_catalog.shop; `
	for statements, want := range map[string]string{
		"SHOW DATABASES":                                                   "[[default_database] [shop]]",
		"SHOW CURRENT DATABASE":                                            "[[shop]]",
		"ALTER VIEW t RENAME TO u; SHOW VIEWS":                             "[[u]]",
		"USE default_database; SHOW TABLES":                                "[[home]]",
		"USE default_database; DROP DATABASE shop CASCADE; SHOW DATABASES": "[[default_database]]",
		"USE default_database; DROP DATABASE shop; SHOW TABLES":            "database shop is not empty",
		"SELECT * FROM home":                                               "unknown table shop_home",
		"SELECT * FROM other.t":                                            "database other not found",
		"CREATE VIEW default_database.shop_t AS SELECT 3":                  "have the same full name shop_t",
		"CREATE DATABASE shop":                                             "database shop already exists",
	} {
		s, problems := Parse("p", script+statements, nil)
		got := fmt.Sprint(problems)
		if len(problems) == 0 {
			got = fmt.Sprint(s.Answer.Rows)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", statements, got, want)
		}
	}
}
