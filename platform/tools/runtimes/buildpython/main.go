// Command buildpython builds the Python runtime for tests and releases, with the code of weir runtime install.
// It keeps intermediate files in a directory, which must be on the file system of the output:
//
//	go run ./platform/tools/runtimes/buildpython bin/python-runtime bin/python.wasm
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/weirstream/weir/platform/tools/runtimes"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: buildpython DIRECTORY OUTPUT")
		os.Exit(2)
	}
	if err := runtimes.Build(context.Background(), runtimes.Python, os.Args[1], os.Args[2], func(step string) { fmt.Println(step) }); err != nil {
		fmt.Fprintln(os.Stderr, "buildpython:", err)
		os.Exit(1)
	}
}
