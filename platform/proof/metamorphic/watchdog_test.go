package metamorphic

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"sync"
	"time"

	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
)

const maxLiveHeapBytes = 4 << 30

// runningCases maps the cases of all searches to their targets.
var runningCases sync.Map

// watchMemory saves the running cases and ends the process if the heap grows too much. The kernel would kill the process
// without a trace of them.
func watchMemory() {
	debug.SetMemoryLimit(maxLiveHeapBytes * 3 / 2)
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for metrics.Read(live); live[0].Value.Uint64() <= maxLiveHeapBytes; metrics.Read(live) {
		time.Sleep(time.Second)
	}
	var cases string
	for c, target := range runningCases.Range {
		cases += save(target.(scenario.Target), c.(*scenario.Case), failf("out of memory", "the heap has %d MiB", live[0].Value.Uint64()>>20)) + "\n"
	}
	var profile bytes.Buffer
	path := filepath.Join(*failureDir, "heap.pprof")
	if pprof.WriteHeapProfile(&profile) == nil && os.WriteFile(path, profile.Bytes(), 0o644) == nil {
		cases += "heap profile: " + path
	}
	panic(cases)
}
