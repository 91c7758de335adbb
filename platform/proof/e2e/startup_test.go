package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
)

// Every command pays for the initialization of all packages. Allocated bytes measure it independently of the machine.
func TestInitializationIsCheap(t *testing.T) {
	const maxPackageBytes, maxTotalBytes = 2 << 20, 14 << 20
	cmd := exec.CommandContext(t.Context(), built.binary, "--help")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatal(err)
	}
	total := 0
	for _, line := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(string(trace), -1) {
		bytes, _ := strconv.Atoi(line[2])
		if total += bytes; bytes > maxPackageBytes {
			t.Errorf("package %s allocates %d bytes, but the limit is %d", line[1], bytes, maxPackageBytes)
		}
	}
	if t.Logf("%d bytes", total); total == 0 || total > maxTotalBytes {
		t.Errorf("initialization allocates %d bytes, but the limit is %d", total, maxTotalBytes)
	}
}

func TestTheBinaryIsSmall(t *testing.T) {
	const maxBytes = 160_000_000
	info, err := os.Stat(built.binary)
	if err != nil {
		t.Fatal(err)
	}
	if info.Size() > maxBytes {
		t.Errorf("the binary has %d bytes, but the limit is %d; check that it executes no template (ADR 192)", info.Size(), maxBytes)
	}
}
