package optionedits

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// generator draws pipelines and their changes.
type generator struct {
	*rand.Rand
	destinations int // that it has named
}

func pick[T any](g *generator, items ...T) T { return items[g.IntN(len(items))] }

func pickKey[T any](g *generator, m map[string]T) string {
	return pick(g, slices.Sorted(maps.Keys(m))...)
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// another replaces an index below n.
func (g *generator) another(i *int, n int) { *i = (*i + 1 + g.IntN(n-1)) % n }

func (g *generator) shape() string {
	return pick(g, "copy", "group", pickKey(g, shapes), pickKey(g, shapes), pickKey(g, shapes))
}

// addOutput adds a valid output. It chooses the sink first, so that all kinds are equally likely.
func (g *generator) addOutput(p *pipeline, source int) {
	g.destinations++
	p.outputs = append(p.outputs, output{})
	for sink, tries := pickKey(g, sinkKinds), 1; ; tries++ {
		if tries%20 == 0 {
			sink = pickKey(g, sinkKinds)
		}
		p.outputs[len(p.outputs)-1] = output{
			shape: g.shape(), sink: sink, a: source, b: g.IntN(len(p.tables)), destination: g.destinations,
			filter: pick(g, 0, 0, g.IntN(len(filters))), value: g.IntN(2), key: g.IntN(len(keys)), size: g.IntN(len(sizes)),
			extra: pick(g, 0, g.IntN(sinkKinds[sink].extras)), split: pick(g, 0, 0, 0, 0, 2),
		}
		if p.isValid() {
			return
		}
	}
}

func (g *generator) newPipeline() pipeline {
	p := pipeline{version: pick(g, 3, 3, 3, 3, 3, 3, 2, 1), parallelism: pick(g, 1, 1, 2)}
	for i := range p.tables {
		p.tables[i] = table{kind: pick(g, "topic", pickKey(g, sourceKinds), pickKey(g, sourceKinds)), wide: g.oneIn(2)}
		if i > 0 && g.oneIn(3) { // such sources can share a connection
			p.tables[i].kind = p.tables[0].kind
		}
	}
	for g.addOutput(&p, 0); g.oneIn(2) && len(p.outputs) < 3; {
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
	"sink spelling": {apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.spelling, 2) }},

	"filter": {weight: 3, apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.filter, len(filters)) }},
	"value":  {weight: 2, apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.value, len(values)) }},
	"key and size": {weight: 3, apply: func(g *generator, _ *pipeline, o *output) {
		g.another(&o.key, len(keys))
		g.another(&o.size, len(sizes))
	}},
	"query":   {apply: func(g *generator, _ *pipeline, o *output) { o.shape = g.shape() }},
	"union":   {weight: 2, apply: func(g *generator, p *pipeline, o *output) { o.shape, o.b = "union", g.IntN(len(p.tables)) }},
	"source":  {apply: func(g *generator, p *pipeline, o *output) { g.another(&o.a, len(p.tables)) }},
	"type":    {apply: func(_ *generator, p *pipeline, o *output) { p.tables[o.a].wide = true }},
	"delay":   {apply: func(_ *generator, p *pipeline, o *output) { p.tables[o.a].longDelay = !p.tables[o.a].longDelay }},
	"ttl":     {apply: func(_ *generator, p *pipeline, _ *output) { p.ttl = !p.ttl }},
	"version": {apply: func(_ *generator, p *pipeline, _ *output) { p.version = 3 }},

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
	"writers":     {weight: 2, apply: func(_ *generator, _ *pipeline, o *output) { o.split += o.split / 2 }},
	"sink column": {weight: 2, ofSchema: true, apply: func(g *generator, _ *pipeline, o *output) { g.another(&o.extra, len(extraColumns)) }},
	"sink key":    {ofSchema: true, apply: func(_ *generator, _ *pipeline, o *output) { o.longKey = !o.longKey }},
}

// revise returns the pipeline after one or two changes, and their names.
func (g *generator) revise(before pipeline) (after pipeline, names []string) {
	var weighted []string
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		weighted = append(weighted, slices.Repeat([]string{name}, max(changes[name].weight, 1))...)
	}
	after = before
	for wanted := pick(g, 1, 1, 2); len(names) < wanted; {
		next, name := after, pick(g, weighted...)
		if next.outputs = slices.Clone(after.outputs); before.version == 1 { // it detects fewer changes
			name, wanted = "version", 1
		}
		changes[name].apply(g, &next, &next.outputs[g.IntN(len(next.outputs))])
		// A sink cannot return in the revision that removes it.
		if next.isValid() && (name == "nothing" || next.script() != after.script()) && (name != "former output" || len(names) == 0) {
			after, names = next, append(names, name)
		}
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
