package query

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/raftmeta/catalog"
)

func TestOnlyDeployersChooseWhereSecretsAreSent(t *testing.T) {
	for sql, readerMay := range map[string]bool{
		"SELECT * FROM stored": true,
		"SET 'table.local-time-zone' = 'UTC'; CREATE VIEW v AS SELECT * FROM stored; SELECT * FROM v": true,
		"SELECT * FROM stored /*+ OPTIONS('url' = 'postgres://localhost/other') */":                   false,
		"CREATE TABLE t WITH ('url' = 'postgres://localhost/other') LIKE stored; SELECT * FROM t":     false,
		"ALTER TABLE stored SET ('url' = 'postgres://localhost/other'); SELECT * FROM stored":         false,
		"CREATE TABLE t (n INT) WITH ('password' = '${secret:db}'); SELECT * FROM t":                  false,
		"CREATE MODEL m INPUT (a STRING) OUTPUT (b STRING) WITH ('api-key' = '${secret:key}')":        false,
	} {
		if err := admitSecrets(auth.Principal{Role: catalog.RoleRead}, syntax.Parse(nil, sql)); errors.Is(err, auth.ErrDenied) == readerMay {
			t.Errorf("reader: %s: got %v", sql, err)
		}
		if err := admitSecrets(auth.Principal{Role: catalog.RoleDeploy}, syntax.Parse(nil, sql)); err != nil {
			t.Errorf("deployer: %s: got %v", sql, err)
		}
	}
}
