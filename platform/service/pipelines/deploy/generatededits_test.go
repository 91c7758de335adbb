package deploy

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/abi/manifest"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

var searchTime = flag.Duration("search", 0, "edit generated scripts from consecutive seeds for this long")

const editsPerScript = 8

// A respelling must keep all state and results, and any other edit must not continue a result as if it were the same.
func TestGeneratedEditsAreClassifiedByTheirMeaning(t *testing.T) {
	first, deadline := testseed.Next(t), time.Now().Add(*searchTime)
	for n := 0; n < testseed.Size(20, 80) || time.Now().Before(deadline); n++ {
		seed := first + uint64(n)
		random, script := rand.New(rand.NewPCG(seed, 0)), generatedScript{}
		text, _ := script.expand(random, "script")
		running := planWithFunctions(t, nil, text).Graph
		for range editsPerScript {
			name, isChange := script.edit(random)
			edited, _ := script.expand(random, "script")
			e := planWithFunctions(t, running, edited)
			affects := func(r *result) bool {
				_, used := script.expand(random, strings.Fields(r.name)[0]) // "view" or "sink"
				_, common := script.expand(random, "input")
				return isChange && slices.Contains(slices.Concat(used, common), name)
			}
			if problem := misclassification(running, e, name, isChange, affects); problem != "" {
				t.Fatalf("seed %d, edit of %q: %s\nbefore:\n%s\nafter:\n%s", seed, name, problem, text, edited)
			}
			if text, running = edited, e.Graph; isChange { // as after a backfill
				running = planWithFunctions(t, nil, text).Graph
			}
		}
	}
}

// misclassification describes how the comparison of two revisions contradicts the meaning of an edit, or returns "".
func misclassification(before *jobgraph.Graph, e edit, dimension string, isChange bool, affects func(*result) bool) string {
	for _, now := range e.Graph.Operators() {
		_, was, existed := before.Operator(now.ID)
		if !existed || now.Kind != source.Kind {
			continue
		}
		if reason := changedSourceMode(was, now, unknownProgress); reason != "" && isChange {
			return ""
		} else if reason != "" {
			return reason
		}
	}
	for _, c := range e.changes {
		if !isChange && c.GetKind() != weirv1.StateChange_KIND_KEPT {
			return fmt.Sprint("the state is not kept: ", c)
		}
	}
	previous := resultsOf(before)
	for _, o := range e.outcomes {
		old := previous[slices.IndexFunc(previous, func(r *result) bool { return r.Kind == o.Kind })]
		startsOver := o.Kind == view.Kind && o.ID != old.ID && !slices.Equal(o.input.Sources, old.input.Sources)
		switch affected := affects(o.result); {
		case affected && !o.stale && !startsOver:
			return o.name + " is continued, although it has changed"
		case !affected && o.stale && (!isChange || !slices.Contains(queryDimensions, dimension)):
			return o.String()
		case o.Kind != view.Kind && strings.HasPrefix(dimension, "destination") && o.sharesDestination(old) == isChange:
			return fmt.Sprintf("the sinks share their destination: %t", isChange)
		}
	}
	return ""
}

// queryDimensions can change the columns of the state that both results share.
var queryDimensions = []string{"view query", "sink query"}

// withFunctions is a world whose module has the scalar functions of generated scripts.
type withFunctions struct{ revised }

func (withFunctions) Module(name string) (planner.Module, bool) {
	const signature = `"inputs":[{"name":"in","columns":"x:int32"}],"outputs":[{"name":"out","columns":"y:int32"}]`
	m, err := manifest.Parse([]byte(`{"abi":{"major":1,"minor":5},"functions":[{"name":"plain",` + signature + `},{"name":"awaiting","endpoints":["api"],` + signature + `}]}`))
	if err != nil {
		panic(err)
	}
	return planner.Module{Name: name, Digest: strings.Repeat("ab", 32), Manifest: m}, true
}

func planWithFunctions(t *testing.T, before *jobgraph.Graph, text string) edit {
	t.Helper()
	const header = `SET 'pipeline.name' = 'p'; SET 'execution.runtime-mode' = 'streaming';
CREATE FUNCTION plain(x INT) RETURNS INT LANGUAGE WASM AS 'm#plain';
CREATE FUNCTION awaiting(x INT) RETURNS INT LANGUAGE WASM AS 'm#awaiting' WITH ('endpoint.api.url' = 'http://api.test');
`
	f, problems := frontend.Parse(nil, []byte(header+text)).Pipeline()
	if len(problems) > 0 {
		t.Fatalf("%v in\n%s", problems, text)
	}
	p, problems := planner.Make(f, withFunctions{revised{before: before}})
	if len(problems) > 0 {
		t.Fatalf("%v in\n%s", problems, text)
	}
	return editOf(before, p)
}
