package cli

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestEveryFlagAliasResolvesToItsFlag(t *testing.T) {
	for name, alias := range flagAliases {
		found := false
		for path, c := range commands(t) {
			if f := c.Flags().Lookup(name); f != nil {
				found = true
				if c.Flags().Lookup(alias) != f {
					t.Errorf("weir %s does not accept --%s for --%s", path, alias, name)
				}
			}
		}
		if !found {
			t.Errorf("no command has the flag --%s", name)
		}
	}
}

func TestFlagAliasesWorkInArgumentsEnvironmentAndConfigFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "server.yaml")
	if err := os.WriteFile(file, []byte("first-tokens: tokens.txt\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("WEIR_SERVER_TRACES_SHARE", "0.25")
	var got ServerOptions
	local := Local{RunServer: func(_ context.Context, o ServerOptions) error { got = o; return nil }}
	if _, errs, exit := run(t, "", "", local, "server", "--data-dir", "data", "--config", file, "--metrics-every", "3s"); exit != 0 {
		t.Fatalf("exit %d: %s", exit, errs)
	}
	if got.FirstTokens != "tokens.txt" || got.TracesShare != 0.25 || got.MetricsEvery != 3*time.Second {
		t.Errorf("options: %+v", got)
	}
}
