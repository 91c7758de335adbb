package pgwire_test

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var superset = flag.String("superset", "", "the Python interpreter that has Apache Superset (.ci/superset.sh installs it)")

func TestSupersetChartsMatchPostgreSQL(t *testing.T) {
	if *superset == "" {
		t.Skip("run go tool task test:superset")
	}
	postgres := dialPostgres(t)
	check(t, run(t.Context(), postgres, "CREATE TABLE v ("+postgresColumns+")").Err)
	defer run(t.Context(), postgres, "DROP TABLE v")
	check(t, run(t.Context(), postgres, "INSERT INTO v SELECT * FROM json_populate_recordset(NULL::v, $1)", "["+strings.Join(samples, ",")+"]").Err)
	c := exec.CommandContext(t.Context(), *superset, "testdata/clients/use_superset.py", weirURL(startWeir(t)), postgresURL(t))
	c.Env = append(os.Environ(), "SUPERSET_HOME="+t.TempDir(), "PGTZ=UTC")
	out, err := c.CombinedOutput()
	t.Logf("%s", out)
	check(t, err)
}
