// Package kinesistest runs kinesalite, a Kinesis-compatible server from npm, for tests. It does not depend on the code
// under test.
package kinesistest

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/weirstream/weir/platform/record/connector/connectortest"
)

const version = "3.3.3"

// Server is a running server.
type Server = connectortest.Process

// Shared is the server of the test process. Stop it in TestMain.
var Shared = connectortest.Real[*Server]{Create: create, End: (*Server).End}

// install returns the path of the server program, which stays installed after the tests.
func install() (path, why string) {
	for _, program := range []string{"node", "npm"} {
		if _, err := exec.LookPath(program); err != nil {
			return "", program + " is missing, but the test server requires it (go tool task tools installs it)"
		}
	}
	base, err := os.UserCacheDir()
	if err != nil {
		base = os.TempDir()
	}
	dir := filepath.Join(base, "weir-kinesistest", version)
	path = filepath.Join(dir, "node_modules", "kinesalite", "cli.js")
	if _, err := os.Stat(path); err == nil {
		return path, ""
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return "", err.Error()
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "install-") // other processes may install it concurrently
	if err != nil {
		return "", err.Error()
	}
	defer func() { _ = os.RemoveAll(work) }()
	npm := exec.Command("npm", "install", "--prefix", work, "--omit=optional", "--no-audit", "--no-fund", "--silent", "kinesalite@"+version)
	if out, err := npm.CombinedOutput(); err != nil {
		return "", fmt.Sprintf("cannot download the test server: %v\n%s", err, out)
	}
	if err := os.Rename(work, dir); err != nil {
		if _, err := os.Stat(path); err != nil {
			return "", err.Error()
		}
	}
	return path, ""
}

func create() (*Server, string) {
	path, why := install()
	if why != "" {
		return nil, why
	}
	return connectortest.Begin([]string{"node"}, nil, func(p *Server) *exec.Cmd {
		// An interrupted request would otherwise crash the server.
		begin := fmt.Sprintf("process.on('uncaughtException', console.error); require(%q)", path)
		return exec.Command("node", "-e", begin, "--", "kinesalite", "--port", strconv.Itoa(int(p.Port)), "--createStreamMs", "10", "--updateStreamMs", "10", "--shardLimit", "1000")
	}, func(p *Server) error {
		resp, err := http.Get("http://" + p.Address())
		if err != nil {
			return err
		}
		return resp.Body.Close()
	})
}
