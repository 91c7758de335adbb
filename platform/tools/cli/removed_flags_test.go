package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRemovedFlagsAreRejectedWithTheirReplacement(t *testing.T) {
	for name, replacement := range removedFlags {
		found := false
		for path, c := range commands(t) {
			if c.Flags().Lookup(replacement) == nil {
				continue
			}
			found = true
			expect := func(t *testing.T, want string, args ...string) {
				t.Helper()
				if _, errs, exit := run(t, "", "", Local{}, append(strings.Fields(path), args...)...); exit != ExitUsage || !strings.Contains(errs, want) {
					t.Errorf("weir %s %s: exit %d, want %q in: %s", path, args, exit, want, errs)
				}
			}
			expect(t, "--"+replacement+" ", "--"+name+"=1")
			if c.PreRunE == nil || c.Flags().Lookup("config") == nil {
				continue
			}
			file := filepath.Join(t.TempDir(), "flags.yaml")
			if err := os.WriteFile(file, []byte(name+": 1\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			expect(t, " "+replacement+" ", "--config", file)
			t.Run(path+" "+name, func(t *testing.T) {
				_, rest, _ := strings.Cut(c.Flags().Lookup("config").Usage, "(or ")
				prefix := strings.TrimSuffix(rest, "CONFIG)")
				t.Setenv(envName(prefix, name), "1")
				expect(t, envName(prefix, replacement))
			})
		}
		if !found {
			t.Errorf("no command has the flag --%s", replacement)
		}
	}
}
