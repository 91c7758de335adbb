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
	config := wazero.NewModuleConfig().WithArgs(args...).WithStderr(os.Stderr).WithFSConfig(wazero.NewFSConfig().WithDirMount("/", "/"))
	_, err = runtime.InstantiateWithConfig(ctx, module, config)
	return err
}
