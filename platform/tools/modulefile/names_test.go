package modulefile

import (
	"os"
	"testing"
	"testing/fstest"
)

func TestDifferentFilesCannotShareAModuleName(t *testing.T) {
	dir := t.TempDir()
	eu, us := &fstest.MapFile{Data: []byte("\x00asm 20")}, &fstest.MapFile{Data: []byte("\x00asm 7")}
	if err := os.CopyFS(dir, fstest.MapFS{"eu/tax.wasm": eu, "copy/tax.wasm": eu, "us/tax.wasm": us, "us/fee.wasm": us}); err != nil {
		t.Fatal(err)
	}
	for other, valid := range map[string]bool{"./eu/tax.wasm": true, "copy/tax.wasm": true, "us/fee.wasm": true, "us/tax.wasm": false, "eu/tax.py": false} {
		if err := CheckNames(dir, []string{"eu/tax.wasm", other}); (err == nil) != valid {
			t.Errorf("%s: %v", other, err)
		}
	}
}
