package udf

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/platform/engine/operator"
)

func TestALongCallOfAProcessIsReportedUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for took, reported := range map[time.Duration]bool{time.Second: false, time.Minute: true} {
			var m operator.Meter
			end := reportSilence(&m)
			time.Sleep(took)
			during := m.Newest().Text
			if end(); strings.Contains(during, "has not answered") != reported || m.Newest().Text != "" {
				t.Errorf("after %s, the problem is %q, and then %q", took, during, m.Newest().Text)
			}
		}
	})
}
