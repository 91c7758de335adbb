package sandbox

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	"github.com/tetratelabs/wazero/sys"

	"github.com/weirstream/weir/wasmhost/rewrite"
)

var full = flag.Bool("full", false, "run the whole comparison instead of a sample")

// fuel is small, so that modules yield at many different checkpoints.
const fuel = 20_011

// engine is one way to execute a module.
type engine struct {
	name    string
	config  func() wazero.RuntimeConfig
	prepare func(wasm []byte) (*rewrite.Result, error)
}

var (
	interpreted = engine{"interpreted", wazero.NewRuntimeConfigInterpreter, func(wasm []byte) (*rewrite.Result, error) {
		return &rewrite.Result{Wasm: wasm}, nil
	}}
	rewritten = engine{"rewritten", wazero.NewRuntimeConfig, func(wasm []byte) (*rewrite.Result, error) {
		return rewrite.Rewrite(wasm, rewrite.Policy{OpenImports: true, TakeData: true})
	}}
	patched = engine{"patched", wazero.NewRuntimeConfig, func(wasm []byte) (*rewrite.Result, error) {
		out, err := rewrite.Patch(wasm)
		return &rewrite.Result{Wasm: out}, err
	}}
)

// instantiate returns an instance whose _start function has not run yet. The end of the test closes it.
func (e engine) instantiate(t *testing.T, wasm []byte, config wazero.ModuleConfig) api.Module {
	t.Helper()
	prepared, err := e.prepare(wasm)
	if err != nil {
		t.Fatalf("%s: %v", e.name, err)
	}
	ctx := t.Context()
	r := wazero.NewRuntimeWithConfig(ctx, e.config().WithCoreFeatures(api.CoreFeaturesV2))
	t.Cleanup(func() { r.Close(context.Background()) })
	wasi_snapshot_preview1.MustInstantiate(ctx, r)
	yield := api.GoFunc(func(_ context.Context, stack []uint64) { stack[0] = fuel })
	_, err = r.NewHostModuleBuilder("weir").NewFunctionBuilder().WithGoFunction(yield, nil, []api.ValueType{api.ValueTypeI32}).Export("yield").Instantiate(ctx)
	if err != nil {
		t.Fatal(err)
	}
	m, err := r.InstantiateWithConfig(ctx, prepared.Wasm, config.WithStartFunctions())
	if err != nil {
		t.Fatalf("%s: %v", e.name, err)
	}
	for _, s := range prepared.Data {
		m.Memory().Write(s.Offset, s.Bytes)
	}
	return m
}

// run executes a WASI command, which must succeed, and returns its standard output and standard error.
func (e engine) run(t *testing.T, wasm []byte, config wazero.ModuleConfig) string {
	t.Helper()
	var output bytes.Buffer
	m := e.instantiate(t, wasm, config.WithStdout(&output).WithStderr(&output).WithSysNanotime().WithSysNanosleep().WithSysWalltime())
	_, err := m.ExportedFunction("_start").Call(t.Context())
	if exit := new(sys.ExitError); err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 0) {
		t.Fatalf("%s: %v\n%s", e.name, err, &output)
	}
	return output.String()
}

// wasip1 is the environment in which Go builds WebAssembly.
var wasip1 = []string{"GOOS=wasip1", "GOARCH=wasm"}

// command executes a native program, which must succeed, and returns its standard output and standard error.
func command(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
	return string(output)
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}
