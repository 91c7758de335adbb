package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

// The kinds of relation.
const (
	plainView = iota
	materializedView
	keyedSink
)

// The queries of a relation.
const (
	queryMap = iota
	querySum
	queryJoin
)

// relation is an object of a generated project. Its rows have the columns k and v.
type relation struct {
	name, file   string
	kind, query  int
	left, right  string
	n            int64
	swapsColumns bool
}

// design lists relations in dependency order.
type design []relation

type pair struct{ k, v int64 }

func (r relation) sql() string {
	k, v, from := "k", fmt.Sprintf("v + %d", r.n), fmt.Sprintf("%s WHERE k <> %d", r.left, r.n)
	switch r.query {
	case querySum:
		k, v, from = fmt.Sprintf("MOD(k, %d)", r.n), "SUM(v)", fmt.Sprintf("%s GROUP BY MOD(k, %d)", r.left, r.n)
	case queryJoin:
		k, v = "a.k", fmt.Sprintf("a.v * %d - b.v", r.n)
		from = fmt.Sprintf("(SELECT k, SUM(v) AS v FROM %s GROUP BY k) a JOIN (SELECT k, COUNT(*) AS v FROM %s GROUP BY k) b ON a.k = b.k", r.left, r.right)
	}
	columns := []string{"CAST(" + k + " AS BIGINT) AS k", "CAST(" + v + " AS BIGINT) AS v"}
	if r.swapsColumns && r.kind != keyedSink {
		slices.Reverse(columns)
	}
	return "SELECT " + strings.Join(columns, ", ") + " FROM " + from
}

func (r relation) statements() string {
	switch r.kind {
	case plainView:
		return fmt.Sprintf("CREATE VIEW %s AS %s;\n", r.name, r.sql())
	case materializedView:
		return fmt.Sprintf("CREATE MATERIALIZED VIEW %s AS %s;\n", r.name, r.sql())
	}
	return fmt.Sprintf("CREATE TABLE %[1]s (k BIGINT, v BIGINT, PRIMARY KEY (k) NOT ENFORCED) WITH ('connector' = 'topic', 'topic' = '%[1]s', 'format' = 'json');\nINSERT INTO %[1]s %s;\n", r.name, r.sql())
}

func (d design) files() map[string]string {
	topics := "  events: {partitions: 2}\n"
	files := map[string]string{"schema.sql": "CREATE TABLE events (k BIGINT, v BIGINT) WITH ('connector' = 'topic', 'topic' = 'events', 'format' = 'json');\n"}
	for _, r := range d {
		if files[r.file+".sql"] += r.statements(); r.kind == keyedSink {
			topics += "  " + r.name + ": {partitions: 1}\n"
		}
	}
	files["weir-project.yaml"] = "project: generated\nfiles: ['*.sql']\ntopics:\n" + topics
	return files
}

// rows computes the rows of all relations, each as "NAME K V", in order.
func (d design) rows(events []pair) (lines []string) {
	all := map[string][]pair{"events": events}
	total := func(rows []pair, of func(pair) pair) map[int64]int64 {
		sums := map[int64]int64{}
		for _, row := range rows {
			sums[of(row).k] += of(row).v
		}
		return sums
	}
	for _, r := range d {
		var out []pair
		switch r.query {
		case queryMap:
			for _, row := range all[r.left] {
				if row.k != r.n {
					out = append(out, pair{row.k, row.v + r.n})
				}
			}
		case querySum:
			for k, v := range total(all[r.left], func(p pair) pair { return pair{p.k % r.n, p.v} }) {
				out = append(out, pair{k, v})
			}
		case queryJoin:
			counts := total(all[r.right], func(p pair) pair { return pair{p.k, 1} })
			for k, v := range total(all[r.left], func(p pair) pair { return p }) {
				if counts[k] > 0 {
					out = append(out, pair{k, v*r.n - counts[k]})
				}
			}
		}
		all[r.name] = out
		for _, row := range out {
			lines = append(lines, fmt.Sprint(r.name, " ", row.k, " ", row.v))
		}
	}
	slices.Sort(lines)
	return lines
}

func (d design) isRead(name string) bool {
	return slices.ContainsFunc(d, func(r relation) bool { return r.left == name || r.query == queryJoin && r.right == name })
}

// designer generates designs and their edits.
type designer struct {
	*rand.Rand
	names int
}

// input chooses one of the relations that can be read.
func (g *designer) input(lower design) string {
	names := []string{"events"}
	for _, r := range lower[max(0, len(lower)-8):] {
		if r.kind != keyedSink {
			names = append(names, r.name)
		}
	}
	return names[g.IntN(len(names))]
}

func (g *designer) chooseQuery(r *relation, lower design) {
	r.query, r.left, r.right, r.n = g.IntN(3), g.input(lower), g.input(lower), 2+g.Int64N(6)
	if r.kind == keyedSink {
		r.query = querySum
	}
}

func (g *designer) insert(d design, at int) design {
	g.names++
	r := relation{name: fmt.Sprint("r", g.names), kind: []int{plainView, plainView, materializedView, materializedView, keyedSink}[g.IntN(5)]}
	r.file = r.name
	g.chooseQuery(&r, d[:at])
	return slices.Insert(d, at, r)
}

// edit returns a valid design that differs in one respect, and a description.
func (g *designer) edit(d design) (design, string) {
	d = slices.Clone(d)
	at := g.IntN(len(d))
	switch r, choice := &d[at], g.IntN(10); {
	case choice == 0:
		d = g.insert(d, at)
		if next := &d[at+1]; d[at].kind != keyedSink && g.IntN(2) == 0 {
			next.left = d[at].name
		}
		return d, "add " + d[at].name
	case choice <= 2 && !d.isRead(r.name) && len(d) > 3:
		name := r.name
		return slices.Delete(d, at, at+1), "drop " + name
	case choice == 3 && r.kind != keyedSink:
		r.kind = plainView + materializedView - r.kind
		return d, "change the kind of " + r.name
	case choice == 4:
		r.swapsColumns = !r.swapsColumns
		return d, "swap the columns of " + r.name
	case choice == 5 && r.kind != keyedSink:
		r.file += "m"
		return d, "move " + r.name
	case choice <= 7:
		g.chooseQuery(r, d[:at])
		return d, "rewrite " + r.name
	default:
		r.n = 2 + (r.n-1)%6
		return d, "change the constant of " + r.name
	}
}

// sharedViews returns the names of the views that two designs have in common.
func sharedViews(a, b design) []string {
	names := map[string]bool{}
	for _, r := range a {
		if r.kind != keyedSink && slices.ContainsFunc(b, func(other relation) bool { return other.name == r.name }) {
			names[r.name] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
