package epoch

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/base/testseed"
)

// commit is a checkpoint of the model. It records the checkpoint of every ancestor from which it was computed.
type commit struct {
	pipeline string
	basis    map[string]int // including the pipeline itself
}

func (c *commit) id() int { return c.basis[c.pipeline] }

func (c *commit) Reflects(input *commit) bool { return c.basis[input.pipeline] == input.id() }

type pipeline struct {
	name     string
	reader   *Reader[*commit]
	received map[string]int
	last     *commit
	speed    float64 // the chance that it commits in a step
	external bool    // it also reads a topic
}

type query struct {
	reader *Reader[*commit]
	inputs []string
	floor  map[string]int
}

type model struct {
	t         *testing.T
	r         *rand.Rand
	graph     Graph
	set       *Set[*commit]
	pipelines []*pipeline
	queries   []*query
}

func newModel(t *testing.T, r *rand.Rand) *model {
	m := &model{t: t, r: r, graph: Graph{}}
	for i := range 3 + r.IntN(7) {
		p := &pipeline{name: fmt.Sprint(i), speed: []float64{1, 0.5, 0.1}[r.IntN(3)]}
		m.graph[p.name] = m.subset()
		p.external = len(m.graph[p.name]) == 0 || r.IntN(4) == 0
		p.last = &commit{p.name, map[string]int{p.name: 1}}
		m.pipelines = append(m.pipelines, p)
	}
	m.elect()
	return m
}

func (m *model) subset() (out []string) {
	for _, p := range m.pipelines {
		if m.r.IntN(5) < 2 {
			out = append(out, p.name)
		}
	}
	return out
}

// elect replaces the leader, which loses all epochs.
func (m *model) elect() {
	m.set, m.queries = NewSet[*commit](func(string) {}), nil
	for _, p := range m.pipelines {
		m.set.Observe(p.name, p.last)
		p.reader = m.set.NewReader(p.name, m.graph[p.name], m.graph)
	}
}

// merge returns the basis of a cut. It fails if two paths disagree, or if an input is older than floor.
func (m *model) merge(cut Cut[*commit], inputs []string, floor map[string]int) map[string]int {
	basis := map[string]int{}
	for _, input := range inputs {
		if cut[input].id() < floor[input] {
			m.t.Fatalf("graph %v: input %s moved back from %d to %d", m.graph, input, floor[input], cut[input].id())
		}
		for p, id := range cut[input].basis {
			if other, ok := basis[p]; ok && other != id {
				m.t.Fatalf("graph %v: a reader of %v sees checkpoints %d and %d of %s", m.graph, inputs, id, other, p)
			}
			basis[p] = id
		}
	}
	return basis
}

func (m *model) step(busy bool) {
	p := m.pipelines[m.r.IntN(len(m.pipelines))]
	if m.r.IntN(2) == 0 {
		if cut := p.reader.Next(); cut != nil {
			p.received = m.merge(cut, m.graph[p.name], p.received)
		}
	}
	basis := map[string]int{p.name: p.last.id()}
	maps.Copy(basis, p.received)
	if m.r.Float64() < p.speed && (busy && p.external || !maps.Equal(basis, p.last.basis)) {
		basis[p.name]++
		p.last = &commit{p.name, basis}
		m.set.Observe(p.name, p.last)
	}
	m.queries = slices.DeleteFunc(m.queries, func(q *query) bool {
		cut := q.reader.Once()
		if cut != nil {
			m.merge(cut, q.inputs, q.floor)
			q.reader.Release()
		}
		return cut != nil
	})
}

func (m *model) disturb() {
	switch p, n := m.pipelines[m.r.IntN(len(m.pipelines))], m.r.IntN(300); {
	case n == 0:
		m.elect()
	case n < 4: // a restart
		p.reader.Release()
		p.reader, p.received = m.set.NewReader(p.name, m.graph[p.name], m.graph), maps.Clone(p.last.basis)
		delete(p.received, p.name)
	case n < 6:
		m.set.Forget(p.name)
		m.set.Observe(p.name, p.last)
	case n < 20 && len(m.queries) < 4:
		q := &query{inputs: m.subset(), floor: m.ids()}
		q.reader = m.set.NewReader("", q.inputs, m.graph)
		m.queries = append(m.queries, q)
	}
}

func (m *model) ids() map[string]int {
	out := map[string]int{}
	for _, p := range m.pipelines {
		out[p.name] = p.last.id()
	}
	return out
}

// reach steps until every pipeline that does not depend on frozen reflects at least the current checkpoints.
func (m *model) reach(busy bool, frozen string) {
	floor := m.ids()
	for _, p := range m.pipelines {
		ancestors, _ := m.graph.closure([]string{p.name})
		behind := func(a string) bool { return p.last.basis[a] < floor[a] }
		for steps := 0; !slices.Contains(ancestors, frozen) && slices.ContainsFunc(ancestors, behind); steps++ {
			if m.step(busy); steps > 100_000 {
				m.t.Fatalf("graph %v, frozen %q: pipeline %s stays at %v, want %v", m.graph, frozen, p.name, p.last.basis, floor)
			}
		}
	}
}

func TestReadersOfRandomGraphsAreConsistentAndProgress(t *testing.T) {
	r := rand.New(rand.NewPCG(testseed.Next(t), 0))
	for range 150 {
		m := newModel(t, r)
		for range 1000 {
			m.disturb()
			m.step(true)
		}
		m.reach(true, "")
		frozen := m.pipelines[r.IntN(len(m.pipelines))]
		frozen.speed = 0
		for range 3 {
			m.reach(true, frozen.name)
		}
		frozen.speed = 1
		for steps := 0; len(m.set.open) > 0 || len(m.queries) > 0; steps++ {
			if m.step(false); steps > 100_000 {
				t.Fatalf("graph %v: epochs stay open without input", m.graph)
			}
		}
		m.reach(false, "")
	}
}

func TestMembers(t *testing.T) {
	g := Graph{"a": {"z"}, "b": {"a"}, "c": {"a", "x"}, "d": {"b", "c"}, "p": {"q"}, "q": {"p"}}
	for _, c := range []struct {
		inputs []string
		want   Graph
	}{
		{[]string{"d"}, Graph{}},
		{[]string{"b", "x"}, Graph{}},
		{[]string{"b", "c"}, Graph{"a": nil, "b": {"a"}, "c": {"a"}}},
		{[]string{"b", "z"}, Graph{"z": nil, "a": {"z"}, "b": {"a"}}},
		{[]string{"p", "q"}, Graph{}},
	} {
		if got := g.Members(c.inputs); !got.Equal(c.want) {
			t.Errorf("%v: got %v, want %v", c.inputs, got, c.want)
		}
	}
}
