package mysql

import (
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
)

// The tests of this package use MariaDB. This one runs them again in a process that uses MySQL with GTIDs.
func TestAgainstMySQL(t *testing.T) {
	if os.Getenv("WEIR_MYSQLD") != "" {
		t.Skip("this process already uses MySQL")
	}
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^Test", "-test.timeout="+flag.Lookup("test.timeout").Value.String())
	c.Env = append(os.Environ(), "WEIR_MYSQLD="+mysqltest.Installed(t), "WEIR_MYSQLD_FLAGS=--gtid-mode=ON --enforce-gtid-consistency=ON")
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
