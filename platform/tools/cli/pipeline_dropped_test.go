package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// At a terminal, the user confirms that state is dropped. A script has to allow it explicitly.
func TestDroppingStateRequiresConfirmation(t *testing.T) {
	_, url := newFake(t)
	file := filepath.Join(t.TempDir(), "alerts.yaml")
	if err := os.WriteFile(file, []byte("pipeline: alerts\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		answer   string
		terminal bool
		exit     int
		want     string
	}{
		{"y\n", true, ExitOK, "applied pipeline alerts"},
		{"\n", true, ExitInterrupted, "nothing was changed"},
		{"y\n", false, ExitRefused, "--allow-dropped-state"},
	} {
		var errs strings.Builder
		exit := Main(t.Context(), []string{"--server", url, "pipeline", "apply", file}, Env{
			Stdin: strings.NewReader(c.answer), Stdout: io.Discard, Stderr: &errs, InTerminal: c.terminal, ErrTerminal: c.terminal,
			Getenv: func(string) string { return "" },
		})
		if exit != c.exit || !strings.Contains(errs.String(), c.want) || strings.Contains(errs.String(), "State would be lost. Continue? [y/N]") != c.terminal {
			t.Errorf("%q at a terminal %t: exit %d, %s", c.answer, c.terminal, exit, errs.String())
		}
	}
}
