package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/platform/base/backoff"
	"github.com/weirstream/weir/platform/base/testseed"
)

func TestProvisionerStartsReplacesAndReleasesWorkers(t *testing.T) {
	testseed.SkipUnlessFull(t)
	w := alone(t, "--role", "controller,gateway")
	dir := filepath.Join(t.TempDir(), "a; b $c") // arguments are not interpreted
	workers := func() (pids []int) {
		files, _ := filepath.Glob(filepath.Join(dir, "*.pid"))
		for _, f := range files {
			text, _ := os.ReadFile(f)
			if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && syscall.Kill(pid, 0) == nil {
				pids = append(pids, pid)
			}
		}
		return pids
	}
	awaitWorkers := func(n int) []int { return awaitProcesses(t, workers, n) }
	provisioner := exec.Command(built.binary, "--server", w.setup.URL(), "worker", "provision", "--slots", "2", "--max-workers", "4", "--interval", "200ms",
		"--scale-down-delay", "1s", "--", "../../../examples/17-provisioning/workers.sh", w.setup.URL(), dir)
	provisioner.Env = append(os.Environ(), "PATH="+filepath.Dir(built.binary)+":"+os.Getenv("PATH"))
	provisioner.Stderr, provisioner.SysProcAttr = t.Output(), &syscall.SysProcAttr{Setpgid: true}
	if err := provisioner.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		syscall.Kill(-provisioner.Process.Pid, syscall.SIGKILL) // with its workers
		provisioner.Wait()
	}()

	order := w.applyTotals(t, 3)
	order(1)
	syscall.Kill(awaitWorkers(2)[0], syscall.SIGKILL)
	order(2)
	syscall.Kill(awaitWorkers(2)[0], syscall.SIGSTOP) // the script still lists it
	order(3)
	if err := w.client.Rescale(t.Context(), "totals", 1); err != nil {
		t.Fatal(err)
	}
	awaitWorkers(1)
	order(4)
	w.mustWeir(t, "", "pipeline", "stop", "totals")
	awaitWorkers(0)
	w.mustWeir(t, "", "pipeline", "resume", "totals")
	order(5)

	// A sleeping pipeline requires no workers until a record arrives.
	w.applyTotalsWith(t, "SET 'pipeline.sleep' = '1 s';")
	awaitWorkers(0)
	order(6)

	w.mustWeir(t, "", "pipeline", "stop", "totals")
	awaitWorkers(0)
	w.mustWeir(t, "", "namespace", "create", "team")
	w.mustWeir(t, "", "--namespace", "team", "pipeline", "apply", "../../../examples/17-provisioning/ticks.sql")
	awaitWorkers(2)
}

// awaitProcesses waits until list returns n process IDs.
func awaitProcesses(t *testing.T, list func() []int, n int) []int {
	t.Helper()
	for ctx := within(t, patience); backoff.Sleep(ctx, 100*time.Millisecond); {
		if pids := list(); len(pids) == n {
			return pids
		}
	}
	t.Fatalf("%d processes are running, want %d", len(list()), n)
	return nil
}

// applyTotals applies a pipeline that adds up orders. The function that it returns publishes the nth order, and checks
// the totals.
func (w *world) applyTotals(t *testing.T, parallelism int) func(n int) {
	t.Helper()
	w.topic(t, "orders", 3)
	w.topic(t, "totals", 1)
	w.applyTotalsWith(t, fmt.Sprintf("SET 'pipeline.sleep' = 'never'; SET 'parallelism.default' = '%d';", parallelism))
	return func(n int) {
		t.Helper()
		w.mustWeir(t, `{"customer":"ann","amount":2}`+"\n", "topic", "publish", "orders", "--file", "-")
		w.awaitRows(t, "totals", fmt.Sprintf(`{"customer":"ann","orders":%d,"spent":%d,"largest":2}`, n, 2*n))
	}
}

func (w *world) applyTotalsWith(t *testing.T, settings string) {
	t.Helper()
	totals, err := os.ReadFile("../../../examples/18-state-tools/totals.sql")
	if err != nil {
		t.Fatal(err)
	}
	w.apply(t, "SET 'pipeline.name' = 'totals'; %s %s", settings, totals)
}
