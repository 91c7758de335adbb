package optionedits

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/record/connector/postgres/postgrestest"
)

var (
	caseCount   = flag.Int("cases", testseed.Size(2, 8), "the number of generated pipelines")
	searchTime  = flag.Duration("search", 0, "generate pipelines from consecutive seeds for this long")
	maxFailures = flag.Int64("failures", 1, "stop after this many failures")
)

const (
	// modelLatency keeps requests pending while a backfill catches up.
	modelLatency = 700 * time.Millisecond
	// settleTime is how long a sleeping or finished pipeline can take to make its result right.
	settleTime = 10 * time.Second
)

// scriptNames numbers the cases of all repetitions, whose tables share one database.
var scriptNames atomic.Int64

func TestEditedScriptsKeepTheirResultsRight(t *testing.T) {
	api, first, deadline := startServer(t), testseed.Next(t), time.Now().Add(*searchTime)
	model := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(modelLatency)
		fmt.Fprint(w, `{"choices":[{"message":{"content":"1"}}]}`)
	}))
	defer model.Close()
	var running sync.WaitGroup
	var started, failures atomic.Int64
	for range concurrent {
		running.Go(func() {
			for n := started.Add(1); failures.Load() < *maxFailures && (n <= int64(*caseCount) || time.Now().Before(deadline)); n = started.Add(1) {
				seed := first + uint64(n-1)
				if !t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					c := &scriptCase{generator: &generator{Rand: rand.New(rand.NewPCG(seed, 0))}, modelURL: model.URL, rows: map[int]row{}, created: map[string]bool{}}
					c.testCase = testCase{clients: api, t: t, name: fmt.Sprintf("s%06d", scriptNames.Add(1)), dir: t.TempDir()}
					c.run()
				}) {
					failures.Add(1)
				}
			}
		})
	}
	running.Wait()
}

// scriptCase is a generated pipeline that is edited a few times.
type scriptCase struct {
	testCase
	*generator
	modelURL string
	current  pipeline // the revision that the server has accepted

	// isUnspecified is set after the user has accepted wrong results that a backfill cannot repair.
	isUnspecified bool

	rows           map[int]row // of all sources, by ID
	rounds         int         // of input
	hasLargeValues bool
	created        map[string]bool // topics
	afterBackfill  func()          // updates rows, if a backfill rightly reads others
}

func (c *scriptCase) expand(text string) string {
	return strings.ReplaceAll(c.testCase.expand(text, ""), "$MODEL", c.modelURL)
}

func (c *scriptCase) run() {
	c.current, c.hasLargeValues = c.newPipeline(), c.oneIn(3)
	if c.db = postgrestest.Shared(c.t); slices.ContainsFunc(c.current.tables[:], func(t table) bool { return t.kind == "cdc" }) {
		capturing <- struct{}{}
		defer func() { <-capturing }()
	}
	defer c.cleanUp()
	c.feed()
	c.t.Log(c.current.script())
	_, err := c.apply(c.current, &weirv1.ApplyPipelineRequest{})
	c.check(err)
	c.awaitResults()
	if c.oneIn(4) {
		c.t.Log("the history of the first source changes")
		c.changeHistory()
		c.edit(true)
		return
	}
	if c.current.version > 1 && c.oneIn(8) {
		c.failBackfill()
	}
	for i := 0; i < 3 && !c.isUnspecified; i++ {
		c.edit(false)
	}
}

// edit applies changes with the flags that a user might try, and checks the results if the server accepts them.
func (c *scriptCase) edit(historyChanged bool) {
	next, names := c.revise(c.current)
	all := func(is func(change) bool) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !is(changes[name]) })
	}
	isQuiet := c.disturb()
	c.t.Logf("changes: %q\n%s", names, strings.Join(slices.DeleteFunc(strings.Split(next.script(), "\n"), func(line string) bool { return strings.Contains(c.current.script(), line) }), "\n"))
	request := &weirv1.ApplyPipelineRequest{Backfill: names[0] == "nothing" || c.oneIn(4)}
	response, err := c.apply(next, request)
	if isRejected(err) && !request.GetBackfill() && (historyChanged || !all(func(ch change) bool { return ch.harmless })) {
		request.Backfill = !c.oneIn(6)
		response, err = c.apply(next, request)
	} else if !request.GetBackfill() {
		c.check(err)
	}
	if isRejected(err) && !historyChanged && all(func(ch change) bool { return !ch.ofSchema }) && c.oneIn(2) {
		request.AllowDroppedState = true
		response, err = c.apply(next, request)
	}
	if isRejected(err) {
		c.awaitRevision()
		c.awaitResults()
		return
	}
	c.check(err)
	addsSource := slices.ContainsFunc([]int{0, 1, 2}, func(i int) bool { return next.reads(i, anyOutput) && !c.current.reads(i, anyOutput) })
	if c.current = next; !isQuiet {
		c.feed()
	}
	c.awaitRevision()
	if request.GetBackfill() && c.afterBackfill != nil {
		c.afterBackfill()
	}
	if request.GetAllowDroppedState() && len(response.GetWarnings()) > 0 {
		if c.repair(); c.isUnspecified {
			return
		}
	} else if isQuiet && !addsSource { // a reader never sees a part of the new result
		if problem := c.compare(func(o output) bool { return o.sink == "view" }); problem != "" {
			c.t.Fatal("immediately after the edit, ", problem)
		}
	}
	c.feed()
	c.awaitResults()
}

func isRejected(err error) bool { return connect.CodeOf(err) == connect.CodeFailedPrecondition }

// failBackfill starts a backfill that cannot succeed. The original pipeline must report that, and continue unharmed.
func (c *scriptCase) failBackfill() {
	request := &weirv1.ApplyPipelineRequest{Backfill: true, File: c.expand(c.current.script()) + fmt.Sprintf(
		"SET 'pipeline.errors' = 'fail'; CREATE MATERIALIZED VIEW %s_failing AS SELECT 1 / (id - %d) AS n FROM %s;", c.name, firstID, c.current.tableName(0))}
	_, err := c.pipelines.ApplyPipeline(c.t.Context(), connect.NewRequest(request))
	if isRejected(err) {
		return
	}
	c.check(err)
	backfill := c.name + "-next"
	c.await(func() (bool, string) {
		original, err := c.pipelines.GetPipeline(c.t.Context(), connect.NewRequest(&weirv1.GetPipelineRequest{Name: c.name}))
		c.check(err)
		hasFailed := slices.ContainsFunc(c.pipelinesOf(backfill), func(p *weirv1.Pipeline) bool { return p.GetState() == "failed" })
		return hasFailed && strings.Contains(fmt.Sprint(original.Msg.GetStatus().GetWarnings()), backfill), "a warning about the failed backfill"
	})
	c.feed()
	c.deletePipelines(backfill)
	c.awaitResults()
}

// disturb prepares the circumstances of an edit, and reports whether the pipeline has processed all input.
func (c *scriptCase) disturb() (isQuiet bool) {
	switch c.IntN(8) {
	case 0:
		c.t.Log("asleep:", c.fallsAsleep())
	case 1:
		c.t.Log("stopped")
		_, _ = c.pipelines.StopPipeline(c.t.Context(), connect.NewRequest(&weirv1.StopPipelineRequest{Name: c.name})) // it may have finished
		c.await(func() (bool, string) {
			state := c.pipeline(c.name).GetState()
			return state == "stopped" || state == "finished", "the stop"
		})
		fallthrough
	case 2, 3:
		c.t.Log("with new input")
		c.feed()
		return false
	}
	return true
}

func (c *scriptCase) fallsAsleep() bool {
	for deadline := time.Now().Add(3 * time.Second); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if c.pipeline(c.name).GetAsleepSince() != nil {
			return true
		}
	}
	return false
}

// repair backfills results that apply has warned about. That must make them right, or be rejected.
func (c *scriptCase) repair() {
	for i := range c.current.outputs {
		c.current.outputs[i].unspecified = true
	}
	c.feed()
	_, err := c.apply(c.current, &weirv1.ApplyPipelineRequest{Backfill: true})
	if c.isUnspecified = isRejected(err); c.isUnspecified {
		return
	}
	c.check(err)
	c.awaitRevision()
}

func (c *scriptCase) apply(p pipeline, request *weirv1.ApplyPipelineRequest) (*weirv1.ApplyPipelineResponse, error) {
	for _, o := range p.outputs {
		if sinkKinds[o.sink].topic {
			c.ensureTopic(c.expand(o.name()))
		}
	}
	request.File = c.expand(p.script())
	response, err := c.pipelines.ApplyPipeline(c.t.Context(), connect.NewRequest(request))
	if c.t.Logf("apply with backfill=%t, consent=%t: %v", request.GetBackfill(), request.GetAllowDroppedState(), err); err != nil {
		return nil, err
	}
	for _, warning := range response.Msg.GetWarnings() {
		c.t.Log("warning:", warning.GetMessage())
	}
	return response.Msg, nil
}

// awaitRevision waits until the pipeline runs the accepted revision. Every accepted backfill must finish, even if an
// operator resumes the pipeline when it pauses for the cutover.
func (c *scriptCase) awaitRevision() {
	interferes := true
	c.await(func() (bool, string) {
		p, both := c.pipeline(c.name), c.pipelinesOf(c.name)
		paused := len(both) == 2 && both[0].GetDesired() == "stopped" && both[1].GetDesired() == "stopped"
		if p.GetDesired() == "stopped" || paused && interferes {
			interferes = interferes && !paused
			_, _ = c.pipelines.ResumePipeline(c.t.Context(), connect.NewRequest(&weirv1.ResumePipelineRequest{Name: c.name})) // it is retried
		}
		return p != nil && c.settled(c.name), "the new revision"
	})
}

func (c *scriptCase) awaitResults() {
	start := time.Now()
	c.await(func() (bool, string) {
		p := c.pipeline(c.name)
		isIdle := p.GetState() == "finished" || p.GetAsleepSince() != nil && time.Since(p.GetAsleepSince().AsTime()) > settleTime/2
		problem := c.compare(anyOutput)
		if problem != "" && isIdle && time.Since(start) > settleTime {
			c.t.Fatal(problem)
		}
		return problem == "", "the results: " + problem
	})
}

// compare describes the first of the selected outputs that is wrong, or returns an empty string.
func (c *scriptCase) compare(selected func(output) bool) string {
	for _, o := range c.current.outputs {
		if !selected(o) || o.unspecified && sinkKinds[o.sink].appends {
			continue
		}
		if got, err := c.read(o); err != nil || !slices.Equal(got, c.expected(o)) {
			return fmt.Sprintf("%s (%s into %s) contains\n%s, want\n%s (error: %v)", c.expand(o.name()), o.shape, o.sink, got, c.expected(o), err)
		}
	}
	return ""
}
