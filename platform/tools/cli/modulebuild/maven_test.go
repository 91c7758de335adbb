package modulebuild

import "testing"

func TestAMavenErrorIsReportedOnce(t *testing.T) {
	const out = "\x1b[0m\x1b[0m[ERROR] COMPILATION ERROR : \n[ERROR] /a/B.java:[42,27] ';' expected\n" +
		"[ERROR] Failed to execute goal compile: Compilation failure\n[ERROR] /a/B.java:[42,27] ';' expected\n[ERROR] \n[ERROR] -> [Help 1]\n[ERROR] \n[ERROR] To see more\n\x1b[0m\x1b[0m\n"
	if got, want := told([]byte(out)), "[ERROR] COMPILATION ERROR :\n[ERROR] /a/B.java:[42,27] ';' expected"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	for _, out := range []string{"[ERROR] Failed to execute goal x: no such plugin", "[ERROR] Method a was not found\n    at b(B.java:3)", "main.go:1: [1] is no type\n\nmain.go:1: twice\nmain.go:1: twice"} {
		if got := told([]byte(out + "\n")); got != out {
			t.Errorf("%q, want %q", got, out)
		}
	}
}
