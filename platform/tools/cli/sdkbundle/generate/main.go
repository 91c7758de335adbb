// Command generate writes the archive of the Go SDK.
package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/tools/cli/sdkbundle/pack"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: generate ROOT OUT")
		os.Exit(2)
	}
	if err := generate(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func generate(root, out string) error {
	files, err := pack.Files(root, "go")
	if err != nil {
		return err
	}
	data, err := pack.Zip(files)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(out, "go.zip"), data, 0o644)
}
