package conformance_test

import (
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/platform/access/modulefile"
)

// Modules that the released SDKs build, with the released script runtimes, pass the released cases on today's host.
func TestReleasedSDKsStillConform(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: released SDKs are not built")
	}
	released := inRepository(t, "bin/released-sdks")
	if !exists(filepath.Join(released, "commit")) {
		skip(t, "the released SDKs are missing: sh .ci/released-sdks.sh")
	}
	t.Chdir(filepath.Join(released, "sdk", "conformance"))
	t.Setenv(modulefile.InterpreterVariable, "")
	t.Setenv(modulefile.JavaScriptVariable, "")
	TestEveryLanguageDoesTheSame(t)
}
