package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheVersionIsAFlagToo(t *testing.T) {
	out, errs, exit := run(t, "", "", Local{}, "--version")
	if exit != 0 || errs != "" || !strings.HasPrefix(out, "weir v1 (abc, go1.26, abi 1.") {
		t.Errorf("exit %d, %q, %s", exit, out, errs)
	}
}

// The configuration files of the packages name only flags that exist, even in commented-out lines.
func TestPackagedSettingsNameFlags(t *testing.T) {
	setting := regexp.MustCompile(`(?m)^(?:# )?([a-z]+(?:-[a-z]+)*): \S+$`)
	for _, command := range []string{"server", "worker"} {
		text, err := os.ReadFile(filepath.Join("../../packaging/linux", command+".yaml"))
		if err != nil {
			t.Fatal(err)
		}
		found := setting.FindAllStringSubmatch(string(text), -1)
		if len(found) < 5 {
			t.Errorf("only %d settings were seen in %s.yaml", len(found), command)
		}
		for _, m := range found {
			if ofClients[m[1]] || commands(t)[command].Flag(m[1]) == nil {
				t.Errorf("%s.yaml: weir %s has no flag --%s", command, command, m[1])
			}
		}
	}
}
