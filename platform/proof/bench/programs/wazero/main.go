// Command wazero runs a WASI program on wazero alone, without metering, state or any other part of Weir:
//
//	wazero MODULE ARGUMENTS...
//
// Its CPU time is the lower bound for the same code in a function.
package main

import (
	"context"
	"log"
	"os"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, args []string) error {
	module, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	cache, err := wazero.NewCompilationCacheWithDir(args[0] + ".cache")
	if err != nil {
		return err
	}
	runtime := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithCompilationCache(cache))
	wasi_snapshot_preview1.MustInstantiate(ctx, runtime)
	compiled, err := runtime.CompileModule(ctx, module)
	if err != nil {
		return err
	}
	if err := defineSDKImports(ctx, runtime, compiled); err != nil {
		return err
	}
	config := wazero.NewModuleConfig().WithArgs(args...).WithStderr(os.Stderr).WithFSConfig(wazero.NewFSConfig().WithDirMount("/", "/"))
	_, err = runtime.InstantiateModule(ctx, compiled, config)
	return err
}

// defineSDKImports satisfies the imports of a program that uses the SDK's types. Calling one ends the program,
// except that a search for a regular expression is declined, so that the program runs it itself.
func defineSDKImports(ctx context.Context, runtime wazero.Runtime, compiled wazero.CompiledModule) error {
	const sdk = "weir"
	host := runtime.NewHostModuleBuilder(sdk)
	for _, f := range compiled.ImportedFunctions() {
		if module, name, _ := f.Import(); module == sdk {
			decline := api.GoFunc(func(_ context.Context, stack []uint64) {
				if name != "regexp_find" {
					log.Fatalf("the program has called the import %s", name)
				}
				stack[0] = api.EncodeI32(-1)
			})
			host.NewFunctionBuilder().WithGoFunction(decline, f.ParamTypes(), f.ResultTypes()).Export(name)
		}
	}
	_, err := host.Instantiate(ctx)
	return err
}
