package demo

import (
	"archive/zip"
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/weirstream/weir/platform/tools/cli/sdkbundle"
)

// fraudZip is the source of the fraud example, since a package cannot embed files of
// another module. After a change there: go test ./platform/tools/demo -args -pack.
//
//go:embed fraud.zip
var fraudZip []byte

// source returns the directory of an example. If the demo runs in a clone of the repository, that is the clone's
// directory. Otherwise it is a copy of the embedded fraud example.
func (s *stage) source(example string) (string, error) {
	if inClone(example) {
		return filepath.Abs(example)
	}
	files, err := zip.NewReader(bytes.NewReader(fraudZip), int64(len(fraudZip)))
	if err != nil {
		return "", fmt.Errorf("cannot open the example: %w", err)
	}
	sdk, err := sdkbundle.Go()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(s.dir, example)
	// The example's go.mod expects the SDK at the same relative path as in the repository.
	return dir, errors.Join(os.CopyFS(dir, files), os.CopyFS(filepath.Join(s.dir, "sdk", "go"), sdk))
}

// inClone reports whether the working directory contains the source of an example.
func inClone(example string) bool {
	_, err := os.Stat(filepath.Join(example, "go.mod"))
	return err == nil
}

// forWasm makes the go command build a module that Weir can load.
var forWasm = []string{"GOOS=wasip1", "GOARCH=wasm"}

// build compiles packages of an example into the demo's directory.
func (s *stage) build(ctx context.Context, source string, env []string, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", append([]string{"build", "-ldflags=-s -w"}, args...)...)
	cmd.Dir = source
	cmd.Env = append(os.Environ(), append(env, "GOWORK=off")...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot compile the example: %w\n%s", err, bytes.TrimSpace(out))
	}
	return nil
}
