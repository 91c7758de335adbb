// Package udftest builds the Go guest in udf/testdata, so that the tests of several packages share its machine code.
package udftest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Build returns the module of the guest in dir, whose workflow reports the given version.
func Build(dir, version string) ([]byte, error) {
	temp, err := os.MkdirTemp("", "weir-udf-guest")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(temp)
	target := filepath.Join(temp, "guest.wasm")
	// With version control information, each commit would change the module and miss the compilation cache.
	cmd := exec.Command("go", "build", "-buildmode=c-shared", "-buildvcs=false", "-ldflags=-X main.version="+version, "-o", target, ".")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOWORK=off", "GOFLAGS=")
	if text, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the guest in %s: %w: %s", dir, err, text)
	}
	return os.ReadFile(target)
}

// CacheDir returns the compilation cache of local runs, or "" if the user has no cache directory. Compiling a Go guest takes
// seconds, and the entries are keyed by the rewritten module and the engine's version.
func CacheDir() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "weir", "wasm")
}
