package tables_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"
)

// Either command can win, but not both.
func TestADeploymentDoesNotStartToUseWhatIsBeingDeleted(t *testing.T) {
	u, _ := withSales(t)
	u.wants(soldTable, "created")
	const rounds = 8
	race := func(prepare func(), statement, undo string, deletion ...string) {
		prepare()
		began := time.Now()
		u.wants(statement, "created")
		took := time.Since(began)
		u.wants(undo, "dropped")
		for round := range rounds {
			prepare()
			var deployed string
			var both sync.WaitGroup
			both.Go(func() { deployed = u.sql(statement) })
			time.Sleep(took * time.Duration(round) / (2 * rounds)) // only varies the interleaving
			deleted := u.weir(deletion...)
			both.Wait()
			if strings.Contains(deployed, "error") {
				continue
			}
			if !strings.Contains(deleted, "error") {
				t.Errorf("both commands have succeeded:\n%s\n%s", deployed, deleted)
			}
			u.wants(undo, "dropped")
		}
	}
	push := func() { u.weir("module", "push", "../../../sdk/c/bench/values.wasm") }
	race(push, "CREATE PERSISTENT FUNCTION hypot LANGUAGE WASM AS 'values#hypot'", "DROP PERSISTENT FUNCTION hypot", "module", "delete", "values")
	export := fmt.Sprintf("CREATE TEMPORARY %s CREATE PIPELINE export AS INSERT INTO hook SELECT net FROM sales WHERE net < 0", hookTable(t, "hook", "token"))
	race(func() { u.setSecret("token") }, export, "DROP PIPELINE export", "secret", "delete", "token")
}
