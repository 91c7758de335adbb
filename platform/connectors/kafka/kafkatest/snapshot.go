package kafkatest

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Snapshot copies the broker's data. The function restore replaces the data with that copy. Both restart the broker.
func (b *Broker) Snapshot(t testing.TB) (restore func()) {
	t.Helper()
	data, saved := filepath.Join(b.dir, "log"), filepath.Join(b.dir, "snapshot")
	b.Kill()
	if err := errors.Join(exec.Command("cp", "-a", data, saved).Run(), b.Start()); err != nil { // cp keeps index files sparse
		t.Fatal(err)
	}
	return func() {
		b.Kill()
		if err := errors.Join(os.RemoveAll(data), os.Rename(saved, data), b.Start()); err != nil {
			t.Fatal(err)
		}
	}
}
