package program

import (
	"cmp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/tools/cli"
)

// release is the version that this source tree is or becomes. It is the first one in CHANGELOG.md.
const release = "v0.5.0"

// Build returns the version of the program.
func (p Program) Build() cli.Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return describe(cli.Build{Version: p.Version, Revision: p.Revision}, info)
}

// commitInVersion finds the commit in the version of a program that was installed from
// a branch: v0.0.0-20260105100000-0123456789ab.
var commitInVersion = lazyregexp.New(`[-.]\d{14}-([0-9a-f]{12})(?:\+.*)?$`)

func describe(told cli.Build, info *debug.BuildInfo) cli.Build {
	b := cli.Build{Version: told.Version, Revision: "unknown", Go: runtime.Version()}
	if m := commitInVersion.FindStringSubmatch(info.Main.Version); m != nil {
		b.Revision = m[1]
	} else if strings.HasPrefix(info.Main.Version, "v") { // a tag
		b.Version = cmp.Or(b.Version, info.Main.Version)
	}
	b.Version = cmp.Or(b.Version, release)
	changed := ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			b.Revision = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			changed = "+changes"
		}
	}
	b.Revision += changed
	if told.Revision != "" {
		b.Revision = told.Revision
	}
	return b
}
