package e2e

import (
	"flag"
	"fmt"
	"testing"
)

var powerCutRelease = flag.String("power-cut-release", "", "the binary of an earlier release, for TestAnUpgradeAfterAPowerCut")

// A power cut leaves journals and logs in the format of the release, which this version must replay before it migrates anything.
func TestAnUpgradeAfterAPowerCut(t *testing.T) {
	if *powerCutRelease == "" {
		t.Skip("only with -power-cut-release: go tool task test:compat")
	}
	for round := range *powerCuts {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			r, disk := newPowerCutRun(t)
			r.setup.Binary, r.early = *powerCutRelease, true // the default of 0.4
			r.start()
			r.deploy()
			r.verify()
			r.feedUntilCut()
			r.must(disk.Cut(r.process.Kill))
			r.setup.Binary, r.early = built.binary, false
			r.start()
			if round%2 == 1 { // cut the power again during the migration
				r.feedUntilCut()
				r.must(disk.Cut(r.process.Kill))
				r.start()
			}
			r.verify()
		})
	}
}
