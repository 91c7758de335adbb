package optionedits

import (
	"flag"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
)

var (
	caseCount   = flag.Int("cases", 0, "the number of generated cases, if not the default")
	searchTime  = flag.Duration("search", 0, "generate cases from consecutive seeds for this long")
	maxFailures = flag.Int64("failures", 1, "stop after this many failures")
	concurrent  = flag.Int("concurrent", 8, "the number of cases that run concurrently")
)

// stallTime is the wait after which no further cases start, so that a timeout is not the result of an overloaded machine.
const stallTime = timeout / 4

// caseNames numbers the cases of all repetitions, whose tables share one database.
var caseNames atomic.Int64

// search is the state that concurrent cases share.
type search struct{ failures, stalled atomic.Int64 }

func (s *search) hasFailed() bool { return s.failures.Load() >= *maxFailures }

// runCases runs generated cases with consecutive seeds on one server.
func runCases(t *testing.T, api clients, count int, run func(c testCase, seed uint64)) {
	first, deadline := testseed.Next(t), time.Now().Add(*searchTime)
	if *caseCount > 0 {
		count = *caseCount
	}
	var s search
	var running sync.WaitGroup
	var started atomic.Int64
	for range *concurrent {
		running.Go(func() {
			for {
				for s.stalled.Load() > 0 {
					time.Sleep(100 * time.Millisecond)
				}
				n := started.Add(1)
				if s.hasFailed() || n > int64(count) && time.Now().After(deadline) {
					return
				}
				seed := first + uint64(n-1)
				if !t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					run(testCase{clients: api, t: t, search: &s, name: fmt.Sprintf("s%06d", caseNames.Add(1)), dir: t.TempDir()}, seed)
				}) {
					s.failures.Add(1)
				}
			}
		})
	}
	running.Wait()
}

func (c *testCase) await(condition func() (met bool, what string)) {
	c.t.Helper()
	var stalled int64
	defer func() { c.search.stalled.Add(-stalled) }()
	for start := time.Now(); ; time.Sleep(100*time.Millisecond + time.Since(start)/10) {
		met, what := condition()
		switch {
		case met:
			return
		case time.Since(start) > timeout:
			c.t.Fatalf("timed out waiting for %s\n%s", what, c.describePipelines())
		case c.search.hasFailed():
			c.t.Skip("another case has failed")
		case time.Since(start) > stallTime && stalled == 0:
			stalled = 1
			c.t.Logf("still waiting for %s\n%s", what, c.describePipelines())
			c.search.stalled.Add(stalled)
		}
	}
}

func (c *testCase) describePipelines() (text string) {
	for _, p := range c.pipelinesOf(c.name) {
		text += fmt.Sprintf("%s (%s), revision %d, is %s and should be %s: %s", p.GetName(), p.GetUid(), p.GetRevision(), p.GetState(), p.GetDesired(), p.GetError())
		if details, err := c.pipelines.GetPipeline(c.t.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Name: p.GetName()})); err == nil {
			text += fmt.Sprintln(details.Msg.GetStatus().GetWarnings())
		}
	}
	return text
}
