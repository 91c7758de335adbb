// Command weir is the one binary: server, client and tools.
package main

import (
	_ "github.com/weirstream/weir/platform/cmd/weir/nosubstrait"
	"github.com/weirstream/weir/platform/program"
)

// version and revision are set by the build: -ldflags "-X main.version=v1.2.3".
var version, revision string

func main() {
	program.Program{Version: version, Revision: revision}.Main()
}
