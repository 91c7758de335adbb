// Package program is the entry point of the weir binary and of custom builds, which add connectors or a state backend.
// It connects the commands of package cli to the server and to local runs.
package program

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	_ "time/tzdata" // for images and small systems without a time zone database

	"github.com/weirstream/weir/docs"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/heavy"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/store/state/custombackend"
	"github.com/weirstream/weir/platform/tools/cli"
	"github.com/weirstream/weir/platform/topics/embednats/filestore"
)

func init() { connectors.Include(heavy.Connectors) }

// Program describes a build of weir. The zero value is the standard build.
type Program struct {
	// Version and Revision default to the tag and the commit that the go command recorded, or to Weir's version.
	Version, Revision string
	// Connectors are added to the built-in connectors.
	Connectors []connector.Connector
	// StateBackend, if set, opens the keyed state of operators.
	StateBackend custombackend.Factory
}

// Main runs the command line of the process and exits.
func (p Program) Main() {
	if err := cmp.Or(filestore.CheckVersion(), connectors.Register(p.Connectors...)); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Main(ctx, os.Args[1:], cli.Process(p.Build(), p.Local(), docs.Manual))
	stop()
	os.Exit(code)
}
