package e2e

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/weirstream/weir/platform/base/failpoint"
)

func TestAProjectSetsItsSchedulesAfterASwitchThroughKills(t *testing.T) {
	runtime, _ := filepath.Abs("../../../bin/python.wasm")
	if _, err := os.Stat(runtime); err != nil && os.Getenv("CI") == "" {
		t.Skip("bin/python.wasm is missing; run go tool task python")
	}
	t.Setenv("WEIR_PYTHON", runtime)
	w, dir := alone(t), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../examples/28-billing")); err != nil {
		t.Fatal(err)
	}
	for i, id := range []string{"first", "second"} { // the second change set also removes a schedule
		os.WriteFile(filepath.Join(dir, "weir-project.yaml"), []byte("project: jobs\nfiles: [invoices.yaml]\ntopics: {charges: {}, invoices: {}}\n"+
			"schedules: {close: {workflow: billing/invoice/"+id+", cron: '0 0 29 2 *'}}"), 0o600)
		w.restartAt(t, Death{Place: failpoint.ChangeSetBegun, Nth: 1})
		out, _ := w.weir(t, "", "apply", dir)
		t.Log(out)
		w.awaitDeath(t)
		w.restartAt(t, Death{})
		w.awaitCSV(t, "SELECT id FROM weir_workflows WHERE state = 'scheduled'", id)
		w.mustWeir(t, "", "changeset", "wait", strconv.Itoa(i+1))
	}
}
