package server

import (
	"log"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/weirstream/weir/platform/base/testparallel"
	"github.com/weirstream/weir/platform/connectors/kafka/kafkatest"
	"github.com/weirstream/weir/platform/connectors/mysql/mysqltest"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
	"github.com/weirstream/weir/platform/connectors/redis/redistest"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

func TestMain(m *testing.M) {
	testparallel.PerCPU(3)
	// Parallel tests cannot change the environment.
	bin, err := filepath.Abs("../../bin")
	if err != nil {
		log.Fatal(err)
	}
	for name, value := range map[string]string{
		modulefile.InterpreterVariable: filepath.Join(bin, "python.wasm"),
		modulefile.JavaScriptVariable:  filepath.Join(bin, "javascript.wasm"),
		"AWS_ACCESS_KEY_ID":            "id",
		"AWS_SECRET_ACCESS_KEY":        "secret",
	} {
		if err := os.Setenv(name, value); err != nil {
			log.Fatal(err)
		}
	}
	code := m.Run()
	kafkatest.Stop()
	mysqltest.Stop()
	postgrestest.Stop()
	redistest.Stop()
	os.Exit(code)
}

// requireRuntime skips a test if the script runtime that the variable names has not been built.
func requireRuntime(t *testing.T, variable string) {
	t.Helper()
	if _, err := os.Stat(os.Getenv(variable)); err != nil {
		t.Skipf("%v; run go tool task python typescript", err)
	}
}

var replicationSlots sync.Mutex

// postgresForCDC returns the shared PostgreSQL server, whose replication slots belong to the test until it ends.
func postgresForCDC(t *testing.T) *postgrestest.Server {
	t.Helper()
	db := postgrestest.Shared(t)
	replicationSlots.Lock()
	t.Cleanup(replicationSlots.Unlock)
	db.DropSlotsAfter(t)
	return db
}
