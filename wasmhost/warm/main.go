// Command warm calls an export of a module and rewrites the module with the resulting memory, so
// instances skip that initialization:
//
//	go run ./wasmhost/warm bin/python.wasm weir_warm
package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/weirstream/weir/wasmhost"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "warm:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("usage: specify a module and an export")
	}
	wasm, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	out, err := wasmhost.Warm(context.Background(), wasm, args[1])
	if err != nil {
		return err
	}
	draft := args[0] + ".draft"
	if err := os.WriteFile(draft, out, 0o644); err != nil {
		return err
	}
	fmt.Printf("%s: %.1f MB, or %.1f MB including the memory initialized by %s\n", args[0], float64(len(wasm))/1e6, float64(len(out))/1e6, args[1])
	return os.Rename(draft, args[0])
}
