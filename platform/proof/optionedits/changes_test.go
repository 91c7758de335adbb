package optionedits

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// generator draws pipelines and their changes.
type generator struct {
	*rand.Rand
	theme        theme
	destinations int // that it has named
}

func pick[T any](g *generator, items ...T) T { return items[g.IntN(len(items))] }

func pickKey[T any](g *generator, m map[string]T) string {
	return pick(g, slices.Sorted(maps.Keys(m))...)
}

// pickFrom is like pick, but selects from the choices of a theme if there are any.
func pickFrom(g *generator, themed []string, others ...string) string {
	if len(themed) > 0 {
		return pick(g, themed...)
	}
	return pick(g, others...)
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// another replaces an index below n.
func (g *generator) another(i *int, n int) { *i = (*i + 1 + g.IntN(n-1)) % n }

func (g *generator) shape() string {
	return pickFrom(g, g.theme.shapes, "copy", "group", pickKey(g, shapes), pickKey(g, shapes), pickKey(g, shapes))
}

// addOutput adds a valid output. It chooses the sink first, so that all kinds are equally likely.
func (g *generator) addOutput(p *pipeline, source int) {
	g.destinations++
	p.outputs = append(p.outputs, output{})
	for sink, tries := "", 0; ; tries++ {
		if tries%20 == 0 {
			sink = pickFrom(g, g.theme.sinks, pickKey(g, sinkKinds))
		}
		p.outputs[len(p.outputs)-1] = output{
			shape: g.shape(), sink: sink, a: source, b: g.IntN(len(p.tables)), destination: g.destinations,
			filter: pick(g, 0, 0, g.IntN(len(filters))), value: g.IntN(2), key: g.IntN(len(keys)), size: g.IntN(len(sizes)),
			extra: pick(g, 0, pick(g, sinkKinds[sink].extras...), pick(g, sinkKinds[sink].extras...)), split: pick(g, 0, 0, 0, 0, 2),
		}
		if g.theme.sharedSinks {
			p.outputs[len(p.outputs)-1].split = 2
		}
		if p.isValid() {
			return
		}
	}
}

func (g *generator) newPipeline() pipeline {
	p := pipeline{parallelism: pick(g, 1, 1, 2)}
	sources := g.theme.sources
	if len(sources) == 0 && len(g.theme.shapes) > 0 && !slices.Contains(g.theme.shapes, "copy") {
		sources = []string{"topic", "watched", "ordered", "files"} // the shapes require append-only input
	}
	for i := range p.tables {
		t := &p.tables[i]
		t.kind = pickFrom(g, sources, "topic", pickKey(g, sourceKinds), pickKey(g, sourceKinds))
		if i > 0 && (g.oneIn(3) || t.kind == "cdc" && g.oneIn(2)) { // such sources can share a connection
			t.kind = p.tables[0].kind
		}
		t.wide = g.oneIn(2) && !g.theme.largeValues || g.theme.inferred
		t.inferred = t.kind == "cdc" && t.wide && (g.oneIn(2) || g.theme.inferred)
	}
	if g.addOutput(&p, 0); g.theme.hasView {
		g.destinations++
		p.outputs = append(p.outputs, output{shape: "group", sink: "view", destination: g.destinations})
	}
	for g.oneIn(3) && len(p.outputs) < 3 && !g.theme.hasView {
		g.addOutput(&p, pick(g, 0, 0, 1))
	}
	return p
}

// change is a kind of edit of a pipeline and one of its outputs.
type change struct {
	apply    func(g *generator, p *pipeline, o *output)
	weight   int
	harmless bool // it changes no result, so apply must accept it
	// ofSchema is set if the sink fails after the change unless the user alters its destination.
	ofSchema bool
}

var changes = map[string]change{
	"nothing":     {weight: 2, harmless: true, apply: func(*generator, *pipeline, *output) {}},
	"parallelism": {harmless: true, apply: func(_ *generator, p *pipeline, _ *output) { p.parallelism = 3 - p.parallelism }},
	"table name":  {harmless: true, apply: func(_ *generator, p *pipeline, o *output) { p.tables[o.a].renamed = !p.tables[o.a].renamed }},
	"column order": {harmless: true, apply: func(_ *generator, p *pipeline, o *output) {
		p.tables[o.a].reordered = !p.tables[o.a].reordered
		slices.Reverse(p.outputs)
	}},
	"select order":  {harmless: true, apply: func(_ *generator, _ *pipeline, o *output) { o.reordered = !o.reordered }},
	"sink spelling": {apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.spelling, 2) }},

	"filter": {weight: 3, apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.filter, len(filters)) }},
	"value":  {weight: 2, apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.value, len(values)) }},
	"key and size": {weight: 3, apply: func(g *generator, _ *pipeline, o *output) {
		g.another(&o.key, len(keys))
		g.another(&o.size, len(sizes))
	}},
	"query":  {apply: func(g *generator, _ *pipeline, o *output) { o.shape = g.shape() }},
	"union":  {weight: 2, apply: func(g *generator, p *pipeline, o *output) { o.shape, o.b = "union", g.IntN(len(p.tables)) }},
	"source": {apply: func(g *generator, p *pipeline, o *output) { g.another(&o.a, len(p.tables)) }},
	"type":   {apply: func(_ *generator, p *pipeline, o *output) { p.tables[o.a].wide = true }},
	"path": {apply: func(_ *generator, p *pipeline, o *output) {
		p.tables[o.a].pattern = sourceKinds[p.tables[o.a].kind].files
	}},
	"delay": {apply: func(_ *generator, p *pipeline, o *output) { p.tables[o.a].longDelay = !p.tables[o.a].longDelay }},
	"ttl":   {apply: func(_ *generator, p *pipeline, _ *output) { p.ttl = !p.ttl }},

	"new output": {weight: 4, apply: func(g *generator, p *pipeline, _ *output) { g.addOutput(p, g.IntN(len(p.tables))) }},
	"removed output": {weight: 2, apply: func(_ *generator, p *pipeline, _ *output) {
		p.removed, p.outputs = append(p.removed, p.outputs[0]), p.outputs[1:]
	}},
	"former output": {weight: 20, apply: func(g *generator, p *pipeline, _ *output) {
		for _, o := range p.removed {
			o.filter, o.unspecified = g.IntN(len(filters)), true
			p.outputs, p.removed = append(p.outputs, o), nil
		}
	}},
	"destination": {apply: func(g *generator, _ *pipeline, o *output) {
		g.destinations++
		o.destination = g.destinations
	}},
	"writers": {weight: 2, apply: func(_ *generator, _ *pipeline, o *output) { o.split += o.split / 2 }},
	"sink column": {weight: 2, ofSchema: true, apply: func(g *generator, _ *pipeline, o *output) {
		if o.sink != "keyed iceberg" || o.extra == 0 { // the table keeps a required column
			o.extra = pick(g, sinkKinds[o.sink].extras...)
		}
	}},
	"nested field": {ofSchema: true, apply: func(_ *generator, _ *pipeline, o *output) {
		if o.extra == narrowRow {
			o.extra = wideRow
		}
	}},
	"sink key": {ofSchema: true, apply: func(_ *generator, _ *pipeline, o *output) { o.longKey = !o.longKey }},
}

// revise returns the pipeline after one or two changes, and their names.
func (g *generator) revise(before pipeline, excluded ...string) (after pipeline, names []string) {
	var weighted []string
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		weighted = append(weighted, slices.Repeat([]string{name}, max(changes[name].weight, 1))...)
	}
	after = before
	for wanted, tries := pick(g, 1, 1, 2), 0; len(names) < wanted; tries++ {
		next, name := after, pick(g, weighted...)
		next.outputs = slices.Clone(after.outputs)
		if tries < 10 { // the changes of the theme may not apply
			name = pickFrom(g, g.theme.changes, name)
		}
		changed := g.IntN(len(next.outputs))
		if g.theme.hasView {
			changed = 0
		}
		changes[name].apply(g, &next, &next.outputs[changed])
		// A sink cannot return in the revision that removes it.
		if next.isValid() && (name == "nothing" || next.script() != after.script()) && (name != "former output" || len(names) == 0) && !slices.Contains(excluded, name) {
			after, names = next, append(names, name)
		}
	}
	if i := slices.IndexFunc(after.outputs, isView); g.theme.hasView && i >= 0 {
		g.another(&after.outputs[i].value, len(values)) // so that the other changes are part of a backfill
		names = append(names, "value")
	}
	for i := range after.outputs {
		o := &after.outputs[i]
		o.unspecified = o.unspecified || !receivesAllRows(&before, *o)
	}
	return after, names
}

// receivesAllRows reports whether an append-only sink must account for each input row of its new query exactly once.
func receivesAllRows(before *pipeline, o output) bool {
	isRead := func(source int) bool { return before.reads(source, anyOutput) }
	i := slices.IndexFunc(before.outputs, func(was output) bool { return was.destination == o.destination })
	if i < 0 {
		return !slices.ContainsFunc(o.sources(), isRead)
	}
	was := before.outputs[i]
	return was.a == o.a && was.filter == o.filter &&
		(was.shape == o.shape && was.b == o.b || was.shape == "copy" && o.shape == "union" && !isRead(o.b))
}
