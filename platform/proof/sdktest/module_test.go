package sdktest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/store/blob/memblob"
	"github.com/weirstream/weir/platform/store/modules"
	"github.com/weirstream/weir/platform/tools/local"
	"github.com/weirstream/weir/wasmhost"
)

// buildModule builds the functions of the Go SDK as a module.
func buildModule(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "greeter.wasm")
	c := exec.Command("go", "build", "-buildmode=c-shared", "-o", path, ".")
	c.Dir, c.Env = "go", append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("build the module with the Go SDK: %v\n%s", err, out)
	}
	return path
}

// push gives what runs a module.
func push(t *testing.T, path string) (remote.Config, udf.Deps) {
	t.Helper()
	wasm, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	host, err := wasmhost.NewHost(t.Context(), wasmhost.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = host.Close(context.Background()) })
	store := modules.New(host, memblob.New(memblob.Options{}))
	pushed, err := store.Push(t.Context(), wasm)
	if err != nil {
		t.Fatal(err)
	}
	return remote.Config{Module: udf.Config{Module: pushed.Digest.String()}}, udf.Deps{Modules: store}
}

func TestTheGoSDKRunsUnchangedInAModule(t *testing.T) {
	path := buildModule(t)
	config, deps := push(t, path)
	conform(t, config, deps)

	t.Run("a function that fails or dies is set aside, and the others go on", func(t *testing.T) {
		s := start(t, config, 1, deps)
		s.world.add(name("bad", "fail"), name("good", "x"), name("bad", "y"), name("worse", "die"), name("good", "z"))
		s.wait("the good one", func() bool { return len(s.world.seen()) == 2 })
		if got := s.world.seen(); !strings.Contains(got[0], "good x 1") || !strings.Contains(got[1], "good z 2") {
			t.Errorf("%q", got)
		}
		s.checkpoint() // whatever the task had at hand is done
		tasks := s.run.Worker.Job(s.run.Worker.Jobs()[0]).Tasks()
		for _, m := range tasks[len(tasks)-1].Meters() {
			if m.Quarantined.Load() == 2 && m.GuestTraps.Load() > 0 && m.MessagesWaiting.Load() == 3 {
				return
			}
		}
		t.Error("no operator has two addresses in quarantine, with three messages, and a function that died")
	})

	t.Run("in a local test time is virtual for it too", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "pipeline.yaml")
		definition := "pipeline: greet\nfunctions:\n  remote: [{types: com.example/*, module: " + path + "}]\n  egress: [{id: com.example/out, topic: out}]\n"
		if err := os.WriteFile(file, []byte(definition), 0o600); err != nil {
			t.Fatal(err)
		}
		run := func(words ...string) (rows []string, err error) {
			o := local.TestOptions{Pipeline: file, Emit: func(r local.Row) { rows = append(rows, string(r.Line)) }}
			for _, word := range words {
				value, _ := json.Marshal(text(word))
				o.Steps = append(o.Steps, local.Step{Record: fmt.Appendf(nil, `{"@send":"com.example/greeter/a","@typename":%q,"@text":%s}`, stringType, value)})
			}
			return rows, local.Test(t.Context(), o)
		}
		rows, err := run("x", "again")
		if err != nil || len(rows) != 2 || !strings.Contains(rows[0], "1: a x 1") || !strings.Contains(rows[1], "2: a second 2") {
			t.Errorf("%v %q", err, rows)
		}
		if _, err := run("fail"); err == nil || !strings.Contains(err.Error(), "simulated failure") {
			t.Error(err)
		}
	})
}
