package testseed

import (
	"os"
	"testing"
)

// SizeVariable is the environment variable that selects the size of randomized tests. The full suite sets it to "full".
const SizeVariable = "WEIR_TEST_SIZE"

// Size returns how many seeds, steps or rows a test uses: full in the full suite, and quick otherwise.
func Size(quick, full int) int {
	if os.Getenv(SizeVariable) == "full" {
		return full
	}
	return quick
}

// SkipUnlessFull skips a long test outside the full suite.
func SkipUnlessFull(t testing.TB) {
	t.Helper()
	if Size(0, 1) == 0 {
		t.Skipf("the test is long, and runs only with %s=full", SizeVariable)
	}
}
