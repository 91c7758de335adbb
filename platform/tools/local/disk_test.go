package local

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestDirectoriesOfKilledRunsAreDeleted(t *testing.T) {
	dead := exec.Command("true")
	if err := dead.Run(); err != nil {
		t.Skip(err)
	}
	temp := t.TempDir()
	former := filepath.Join(temp, fmt.Sprintf("%s%d-1", runFolder, dead.Process.Pid))
	own, other := filepath.Join(temp, fmt.Sprintf("%s%d-1", runFolder, os.Getpid())), filepath.Join(temp, runFolder+"notes-1")
	for _, f := range []string{former, own, other} {
		if err := os.MkdirAll(filepath.Join(f, "state"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	clearFormer(temp)
	for f, want := range map[string]bool{former: false, own: true, other: true} {
		if _, err := os.Stat(f); (err == nil) != want {
			t.Errorf("%s is there: %v, want %v", f, err == nil, want)
		}
	}
}
