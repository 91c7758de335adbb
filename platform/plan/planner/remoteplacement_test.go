package planner_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/plan/pipelinefile"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// revised is a world with a previous revision of the pipeline.
type revised struct {
	*file
	before *jobgraph.Graph
}

func (r revised) Before() *jobgraph.Graph { return r.before }

// at returns the server of a test's remote.
func at(i int) string { return fmt.Sprintf("http://127.0.0.1:%d/", 8000+i) }

// revise plans remotes, each a list of patterns, for the state of a graph.
func revise(t *testing.T, w *file, before *jobgraph.Graph, remotes ...[]string) *jobgraph.Graph {
	t.Helper()
	text := "pipeline: p\nfunctions:\n  remote:\n"
	for i, types := range remotes {
		text += fmt.Sprintf("    - {types: [%s], url: %q}\n", strings.Join(types, ", "), at(i))
	}
	f, problems := pipelinefile.Parse([]byte(text))
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	p, problems := planner.Make(f, revised{w, before})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	return p.Graph
}

// takes returns the operator that stores the state of a type, and the server that handles it.
func takes(g *jobgraph.Graph, typ string) (operator, server string) {
	o := planner.HandlerOf(g, typ)
	if o == nil {
		return "", ""
	}
	return o.ID, remote.PlaceOf(o.Config, typ)
}

func TestATypesStateStaysInPlaceWhenPatternsChange(t *testing.T) {
	w := readWorld(t)
	all := revise(t, w, nil, []string{"exp/*"})
	for _, c := range []struct {
		name    string
		before  *jobgraph.Graph
		remotes [][]string
		want    map[string]string // type -> operator, server
	}{
		{"a type gets a server of its own", all, [][]string{{"exp/*"}, {"exp/c"}}, map[string]string{
			"exp/c": "functions.remote.exp/* " + at(1), "exp/d": "functions.remote.exp/* " + at(0),
		}},
		{"and goes back", revise(t, w, all, []string{"exp/*"}, []string{"exp/c"}), [][]string{{"exp/*"}}, map[string]string{
			"exp/c": "functions.remote.exp/* " + at(0), "exp/d": "functions.remote.exp/* " + at(0),
		}},
		{"two servers become one", revise(t, w, nil, []string{"exp/*"}, []string{"exp/c"}), [][]string{{"exp/*"}}, map[string]string{
			"exp/c": "functions.remote.exp/c " + at(0), "exp/d": "functions.remote.exp/* " + at(0),
		}},
		{"types in another order", revise(t, w, nil, []string{"a/x", "b/y"}), [][]string{{"b/y", "a/x"}}, map[string]string{
			"a/x": "functions.remote.a/x " + at(0), "b/y": "functions.remote.a/x " + at(0),
		}},
		{"the first type goes", revise(t, w, nil, []string{"a/x", "b/y"}), [][]string{{"b/y"}}, map[string]string{
			"a/x": " ", "b/y": "functions.remote.a/x " + at(0),
		}},
		{"and comes back elsewhere", revise(t, w, revise(t, w, nil, []string{"a/x", "b/y"}), []string{"b/y"}), [][]string{{"b/y"}, {"a/x"}}, map[string]string{
			"a/x": "functions.remote.a/x " + at(1), "b/y": "functions.remote.a/x " + at(0),
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := revise(t, w, c.before, c.remotes...)
			for typ, want := range c.want {
				if operator, server := takes(g, typ); operator+" "+server != want {
					t.Errorf("%s is taken by %s at %s, want %s", typ, operator, server, want)
				}
			}
		})
	}
}

// TestRevisionsNeverSeparateATypeFromItsState plans random files. The model records where each type's state was at its last
// call.
func TestRevisionsNeverSeparateATypeFromItsState(t *testing.T) {
	seed := testseed.Next(t)
	r, w := rand.New(rand.NewPCG(seed, 0)), readWorld(t)
	types := []string{"a/x", "a/y", "a/z", "b/x", "b/y"}
	for range 200 {
		var g *jobgraph.Graph
		homes := map[string]string{}
		for range 8 {
			servers := map[string]int{} // by pattern
			remotes := make([][]string, 3)
			for _, pattern := range append([]string{"a/*", "b/*"}, types...) {
				if i := r.IntN(6); i < len(remotes) {
					remotes[i], servers[pattern] = append(remotes[i], pattern), i
				}
			}
			var used [][]string
			for i := range remotes {
				r.Shuffle(len(remotes[i]), func(x, y int) { remotes[i][x], remotes[i][y] = remotes[i][y], remotes[i][x] })
				for _, pattern := range remotes[i] {
					servers[pattern] = len(used)
				}
				if len(remotes[i]) > 0 {
					used = append(used, remotes[i])
				}
			}
			if len(used) == 0 {
				continue
			}
			g = revise(t, w, g, used...)
			for typ, home := range homes {
				if _, _, lives := g.Operator(home); !lives {
					delete(homes, typ) // dropped, which is rejected unless it is confirmed
				}
			}
			for _, typ := range types {
				server, ok := servers[typ]
				if !ok {
					server, ok = servers[typ[:2]+"*"]
				}
				operator, got := takes(g, typ)
				switch {
				case !ok && operator != "", ok && got != at(server):
					t.Fatalf("%v: %s is at %q, in operator %q", used, typ, got, operator)
				case homes[typ] != "" && ok && operator != homes[typ]:
					t.Fatalf("%v: %s is in operator %s, its state in %s", used, typ, operator, homes[typ])
				case ok:
					homes[typ] = operator
				}
			}
		}
	}
}

func TestAnUnchangedFileKeepsItsPlan(t *testing.T) {
	w := readWorld(t)
	text, err := os.ReadFile("testdata/functions_remote.yaml")
	if err != nil {
		t.Fatal(err)
	}
	f, _ := pipelinefile.Parse(text)
	first, problems := planner.Make(f, revised{w, nil})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	again, _ := planner.Make(f, revised{w, first.Graph})
	want, _ := first.Graph.Digest()
	if got, _ := again.Graph.Digest(); got != want {
		t.Error("it has another graph")
	}
}
