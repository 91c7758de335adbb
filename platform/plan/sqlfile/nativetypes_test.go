package sqlfile_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestPlanVersion2WarnsAboutComparingANativeType(t *testing.T) {
	describe := func(string, json.RawMessage) (connector.Description, error) {
		columns, err := schema.Parse("code:utf8?,mail:utf8?,size:utf8?,price:utf8?,body:utf8?,stars:int16?,city:utf8?")
		return connector.Description{Columns: columns, NativeTypes: map[string]string{"code": "char(3)", "mail": "citext", "size": "enum", "price": "money", "city": "varchar COLLATE utf8mb4_general_ci"}}, err
	}
	const catalog = "SET 'pipeline.plan-version' = '2'; CREATE CATALOG shop WITH ('type' = 'postgres', 'url' = 'postgres://me@db/shop'); CREATE TEMPORARY VIEW t AS SELECT * FROM shop.public.items;"
	for sql, want := range map[string]string{
		"SELECT * FROM t":                                      "",
		"SELECT * FROM t WHERE code = 'AB'":                    "trailing spaces",
		"SELECT * FROM t WHERE code IN ('ABC', 'A', 'B', 'C')": "trailing spaces",
		"SELECT * FROM t WHERE code = 'ABC'":                   "",
		"SELECT * FROM t WHERE RTRIM(code) = 'AB'":             "",
		"SELECT a.body FROM t a, t b WHERE a.code = b.body":    "trailing spaces",
		"SELECT a.body FROM t a, t b WHERE a.code = b.code":    "",
		"SELECT code, size FROM t GROUP BY code, size":         "",
		"SELECT COUNT(DISTINCT mail) FROM t":                   "case-sensitive",
		"SELECT DISTINCT m FROM (SELECT mail AS m FROM t)":     "case-sensitive",
		"SELECT * FROM t WHERE size = 'small'":                 "",
		"SELECT * FROM t WHERE size BETWEEN 'a' AND 'x'":       "alphabetically",
		"SELECT * FROM t ORDER BY size":                        "alphabetically",
		"SELECT SUM(stars) FROM t":                             "wraps around",
		"SELECT AVG(stars) FROM t":                             "truncated",
		"SELECT SUM(CAST(stars AS BIGINT)) FROM t":             "",
		"SELECT city FROM t GROUP BY city":                     "utf8mb4_general_ci",
		"SELECT a.body FROM t a, t b WHERE a.city = b.body":    "utf8mb4_general_ci",
		"SELECT MAX(price) FROM t":                             "type money",
	} {
		inferred, problems := sqlfile.Infer(catalog+sql, describe)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		s, problems := sqlfile.ParseOnce("test", inferred, nil)
		if len(problems) > 0 {
			t.Fatal(problems)
		}
		if got := strings.Join(s.Notes, "\n"); !strings.Contains(got, want) || len(s.File.Warnings) != min(len(want), 1) {
			t.Errorf("%s: got the notes %q and the warnings %v, want %q", sql, got, s.File.Warnings, want)
		}
	}
}
