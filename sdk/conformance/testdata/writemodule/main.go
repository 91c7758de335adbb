// Command writemodule SCRIPT MODULE writes what a release uploads for a script: its runtime, with the assets next to it.
// .ci/released-sdks.sh builds it in the source tree of that release.
package main

import (
	"log"
	"os"
	"path/filepath"

	"github.com/weirstream/weir/platform/access/modulefile"
)

func main() {
	wasm, assets, err := modulefile.Read(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	write(os.Args[2], wasm)
	for _, asset := range assets {
		write(filepath.Join(filepath.Dir(os.Args[2]), "assets", asset.Name), asset.Data)
	}
}

func write(path string, data []byte) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		log.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		log.Fatal(err)
	}
}
