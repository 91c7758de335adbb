package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestACauseIsAParagraph(t *testing.T) {
	now := time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC)
	got := whyText(false, []*weirv1.Cause{
		{Text: "p waits for room to run.", Hint: "start another worker", Since: timestamppb.New(now.Add(-90 * time.Second))},
		{Text: "5 records were refused."},
	}, now)
	want := `p waits for room to run.
since: 2026-05-04 11:58:30Z, 1m30s ago
hint:  start another worker

5 records were refused.
`
	if got != want {
		t.Errorf("%s\nwant\n%s", got, want)
	}
}

func TestSmallMemoryUsageIsNotShownAsZero(t *testing.T) {
	for byteSeconds, want := range map[float64]string{0: "0 B·h", 3600 * 1536: "1.5 KiB·h", 3600 * 50 << 20: "50 MiB·h", 3600 << 30: "1.000 GiB·h"} {
		if got := held(byteSeconds); got != want {
			t.Errorf("%.0f byte-seconds are %q, want %q", byteSeconds, got, want)
		}
	}
}

func TestHoursAddUpByPipeline(t *testing.T) {
	var total usageTotal
	for range 3 { // hours
		for _, name := range []string{"b", "a"} {
			total.add(&weirv1.Usage{Namespace: "default", Pipeline: name, FunctionSeconds: 1200, TaskSeconds: 1.5, Calls: 1000, Requests: 1, RecordsIn: 2000, RecordsOut: 10, BytesIn: 1 << 20, BytesOut: 1 << 10,
				MemoryByteSeconds: 1 << 30 * 3600 / 2, StateByteSeconds: 1 << 30 * 360})
		}
	}
	var out bytes.Buffer
	if err := total.table().print(&out, false); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out.String(), "\n")
	for i, name := range []string{"a", "b"} {
		want := "default " + name + " 1h0m0s 4.5s 3,000 3 6,000 30 3.0 MiB 3.0 KiB 1.500 GiB·h 0.300 GiB·h"
		if got := strings.Join(strings.Fields(lines[i+1]), " "); got != want {
			t.Errorf("%s\nwant\n%s", got, want)
		}
	}
}
