//go:build unix

package shellquote

import (
	"os/exec"
	"testing"
)

func TestAShellReadsQuotedWordsUnchanged(t *testing.T) {
	script, want := "printf '[%s]'", ""
	for c := rune(1); c < 200; c++ {
		for _, word := range []string{string(c), "a" + string(c) + "b", ""} {
			script, want = script+" "+Word(word), want+"["+word+"]"
		}
	}
	sh := exec.Command("sh", "-c", script)
	sh.Dir = t.TempDir()
	if got, err := sh.Output(); err != nil || string(got) != want {
		t.Errorf("got %q, want %q: %v", got, want, err)
	}
}
