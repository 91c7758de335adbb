package program

import (
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/tools/cli"
)

func TestTheProgramReportsItsVersion(t *testing.T) {
	const (
		installed = "v0.0.0-20260105100000-0123456789ab"
		commit    = "0123456789abcdef0123456789abcdef01234567"
	)
	clone := []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: commit}, {Key: "vcs.modified", Value: "true"}}
	for name, c := range map[string]struct {
		told     cli.Build
		known    string
		settings []debug.BuildSetting
		version  string
		revision string
	}{
		"installed from a branch":   {cli.Build{}, installed, nil, release, "0123456789ab"},
		"installed after a release": {cli.Build{}, "v1.2.4-0.20260105100000-0123456789ab", nil, release, "0123456789ab"},
		"installed from a release":  {cli.Build{}, "v1.2.3", nil, "v1.2.3", "unknown"},
		"built in a clone":          {cli.Build{}, installed + "+dirty", clone, release, "0123456789ab+changes"},
		"built with a version":      {cli.Build{Version: "v1.2.3"}, installed, clone[:2], "v1.2.3", "0123456789ab"},
		"released":                  {cli.Build{Version: "v1.2.3", Revision: "abcdef012345"}, "(devel)", nil, "v1.2.3", "abcdef012345"},
		"built without git":         {cli.Build{}, "(devel)", nil, release, "unknown"},
		"built without modules":     {cli.Build{}, "", nil, release, "unknown"},
	} {
		got := describe(c.told, &debug.BuildInfo{Main: debug.Module{Version: c.known}, Settings: c.settings})
		if want := (cli.Build{Version: c.version, Revision: c.revision, Go: runtime.Version()}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}

func TestTheChangelogStartsWithThisRelease(t *testing.T) {
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if m := regexp.MustCompile(`(?m)^## (.+)$`).FindSubmatch(text); m == nil || !strings.HasPrefix(release, "v"+string(m[1])+".") {
		t.Errorf("the first version in the changelog is %q, but the program reports %s", m, release)
	}
}
