package optionedits

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/api/weir/v1/weirv1connect"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/connectors/postgres/postgrestest"
)

const (
	// maxLatency is the longest time for which an endpoint keeps a request pending during an edit.
	maxLatency = 8 * time.Second
	// settleTime is how long a sleeping or finished pipeline can take to make its result right.
	settleTime = 10 * time.Second
	// resumeTime is how long a backfill can wait for a stopped original before the user resumes that.
	resumeTime = 3 * time.Second
)

func TestEditedScriptsKeepTheirResultsRight(t *testing.T) {
	api := startServer(t)
	module := &weirv1.PushModuleRequest{Name: "functions", Wasm: functionsModule}
	if _, err := weirv1connect.NewModuleServiceClient(http.DefaultClient, api.url).PushModule(t.Context(), connect.NewRequest(module)); err != nil {
		t.Fatal(err)
	}
	runCases(t, api, testseed.Size(2, 8), func(base testCase, seed uint64) {
		c := &scriptCase{testCase: base, generator: &generator{Rand: rand.New(rand.NewPCG(seed, 0))}, rows: map[int]row{}, created: map[string]bool{}}
		endpoint := httptest.NewServer(http.HandlerFunc(c.respond))
		defer endpoint.Close()
		c.modelURL = endpoint.URL
		c.run(slices.Sorted(maps.Keys(themes))[seed%uint64(len(themes))])
	})
}

// scriptCase is a generated pipeline that is edited a few times.
type scriptCase struct {
	testCase
	*generator
	modelURL string
	isSlow   atomic.Bool // the endpoint keeps its requests pending
	current  pipeline    // the revision that the server has accepted

	// isUnspecified is set after the user has accepted wrong results that a backfill cannot repair.
	isUnspecified bool

	wasStopped bool // by the user, and not yet resumed

	rows           map[int]row // of all sources, by ID
	rounds         int         // of input
	hasLargeValues bool
	created        map[string]bool // topics
	afterBackfill  func()          // updates rows, if a backfill rightly reads others
}

func (c *scriptCase) expand(text string) string {
	return strings.ReplaceAll(c.testCase.expand(text, ""), "$MODEL", c.modelURL)
}

// respond serves the model and the endpoint of functions.
func (c *scriptCase) respond(w http.ResponseWriter, _ *http.Request) {
	for deadline := time.Now().Add(maxLatency); c.isSlow.Load() && time.Now().Before(deadline); {
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Fprint(w, `{"choices":[{"message":{"content":"1"}}]}`)
}

func (c *scriptCase) run(theme string) {
	c.theme = themes[theme]
	c.current, c.hasLargeValues = c.newPipeline(), c.oneIn(3) || c.theme.largeValues
	if c.db = postgrestest.Shared(c.t); slices.ContainsFunc(c.current.tables[:], func(t table) bool { return t.kind == "cdc" }) {
		capturing <- struct{}{}
		defer func() { <-capturing }()
	}
	defer c.cleanUp()
	c.feed()
	c.t.Logf("theme: %s\n%s", theme, c.current.script())
	_, err := c.apply(c.current, &weirv1.ApplyPipelineRequest{})
	c.check(err)
	c.awaitResults()
	event := pickFrom(c.generator, c.theme.events, "", pickKey(c.generator, events))
	if c.t.Log("event:", event); !events[event](c) {
		return
	}
	for edits := cmp.Or(c.theme.edits, 3); edits > 0 && !c.isUnspecified; edits-- {
		c.edit(false)
	}
}

// edit applies changes with the flags that a user might try, and checks the results if the server accepts them.
func (c *scriptCase) edit(historyChanged bool) {
	next, names := c.revise(c.current, map[bool]string{true: "path"}[historyChanged]) // a new source rightly reads the changed files
	all := func(is func(change) bool) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !is(changes[name]) })
	}
	isQuiet := c.disturb()
	c.isSlow.Store(true)
	defer c.isSlow.Store(false)
	recovering := c.widenedSources(next)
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
		c.isSlow.Store(false)
		c.awaitRevision()
		c.awaitResults()
		return
	}
	c.check(err)
	isMoved := func(source int) bool { return next.tables[source].pattern != c.current.tables[source].pattern }
	addsSource := slices.ContainsFunc([]int{0, 1, 2}, func(i int) bool { return next.reads(i, anyOutput) && (!c.current.reads(i, anyOutput) || isMoved(i)) })
	isBackfill := len(response.GetGraph()) == 0
	for i := range next.outputs { // only a backfill can know that an append-only sink lacks the rows of dead letters
		o := &next.outputs[i]
		o.unspecified = o.unspecified || slices.ContainsFunc(o.sources(), func(source int) bool {
			isKnown, isWidened := recovering[source]
			return isWidened && !(isKnown && isBackfill) || isMoved(source) && request.GetAllowDroppedState()
		})
	}
	if c.current = next; !isQuiet {
		c.feed()
	}
	c.awaitRevision()
	if request.GetBackfill() && c.afterBackfill != nil {
		c.afterBackfill()
	}
	if request.GetAllowDroppedState() && len(response.GetWarnings()) > 0 {
		c.isSlow.Store(false)
		if c.repair(); c.isUnspecified {
			return
		}
	} else if isQuiet && !addsSource { // a reader never sees a part of the new result
		if problem := c.compare(isView); problem != "" {
			c.t.Fatal("immediately after the edit, ", problem)
		}
	}
	c.feed()
	c.isSlow.Store(false)
	c.awaitResults()
}

// widenedSources reports, for each source that stops rejecting large values, whether the pipeline has reported one.
func (c *scriptCase) widenedSources(next pipeline) map[int]bool {
	reported := map[int]bool{}
	for source, t := range next.tables {
		if c.hasLargeValues && t.wide && !c.current.tables[source].wide {
			reported[source] = c.hasRejected(source)
		}
	}
	return reported
}

func isRejected(err error) bool { return connect.CodeOf(err) == connect.CodeFailedPrecondition }

// repair backfills results that apply has warned about. That must make them right, or be rejected.
func (c *scriptCase) repair() {
	for i := range c.current.outputs {
		c.current.outputs[i].unspecified = true
	}
	c.feed()
	c.isUnspecified = !c.recompute()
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
	interferes, start := true, time.Now()
	c.await(func() (bool, string) {
		p, both := c.pipeline(c.name), c.pipelinesOf(c.name)
		paused := len(both) == 2 && both[0].GetDesired() == "stopped" && both[1].GetDesired() == "stopped"
		if p.GetDesired() == "stopped" || paused && interferes || c.wasStopped && time.Since(start) > resumeTime {
			interferes, c.wasStopped = interferes && !paused, false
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
