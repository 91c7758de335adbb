package sqlfile_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// pattern is a random row pattern. A row matches the variable v if bit v of its mask is set.
type pattern struct {
	variable    int // if there are no parts
	parts       []*pattern
	operator    string // between the parts: " ", "|", or "," for PERMUTE
	least, most int
	reluctant   bool
}

const patternVariables = 3

func randomPattern(r *rand.Rand, depth int) *pattern {
	p := &pattern{variable: r.IntN(patternVariables)}
	bounds := [][2]int{{1, 1}, {1, 1}, {1, 1}, {0, 1}, {0, 0}, {1, 0}, {2, 2}, {1, 3}, {0, 2}}[r.IntN(9)]
	p.least, p.most = bounds[0], bounds[1]
	p.reluctant = p.least != p.most && r.IntN(2) == 0
	if depth > 0 && r.IntN(2) == 0 {
		p.operator, p.parts = []string{" ", "|", ","}[r.IntN(3)], []*pattern{randomPattern(r, depth-1), randomPattern(r, depth-1)}
		if p.most == 0 && (p.parts[0].optional() || p.parts[1].optional()) { // the preference among empty repetitions is unspecified
			p.least, p.most, p.reluctant = 1, 1, false
		}
	}
	return p
}

func (p *pattern) optional() bool {
	return p.least == 0 || slices.ContainsFunc(p.parts, (*pattern).optional)
}

func (p *pattern) String() string {
	text := fmt.Sprintf("v%d", p.variable)
	if p.parts != nil {
		text = fmt.Sprintf("%s(%s%s%s)", map[string]string{",": "PERMUTE"}[p.operator], p.parts[0], p.operator, p.parts[1])
	}
	text += map[[2]int]string{{0, 1}: "?", {0, 0}: "*", {1, 0}: "+", {2, 2}: "{2}", {1, 3}: "{1,3}", {0, 2}: "{,2}"}[[2]int{p.least, p.most}]
	if p.reluctant {
		text += "?"
	}
	return text
}

// attempt is a partial match of the backtracking matcher.
type attempt struct {
	rest     []int  // the masks of the remaining rows
	assigned string // the variable of each matched row
	greedy   int    // the greedy variables that the next row must not match
}

// match calls next for each way in which the pattern continues an attempt, in order of preference.
func (p *pattern) match(a attempt, repeats int, next func(attempt)) {
	again := func(a attempt) { p.match(a, repeats+1, next) }
	leave := func() {
		if left := a; repeats >= p.least {
			if p.parts == nil && !p.reluctant && p.most != 1 && (p.least != p.most || p.most == 0) {
				left.greedy |= 1 << p.variable
			}
			next(left)
		}
	}
	if p.reluctant {
		leave()
	} else {
		defer leave()
	}
	both := func(first, second *pattern) { first.match(a, 0, func(a attempt) { second.match(a, 0, again) }) }
	switch {
	case p.most > 0 && repeats == p.most:
	case p.operator == "|":
		p.parts[0].match(a, 0, again)
		p.parts[1].match(a, 0, again)
	case p.parts != nil:
		if both(p.parts[0], p.parts[1]); p.operator == "," {
			both(p.parts[1], p.parts[0])
		}
	case len(a.rest) > 0 && a.rest[0]&(1<<p.variable) != 0 && a.rest[0]&a.greedy == 0:
		again(attempt{rest: a.rest[1:], assigned: a.assigned + strconv.Itoa(p.variable)})
	}
}

// bruteForce returns the matches as the query reports them: the first row, and the sum of 2^n over the rows of each variable.
func bruteForce(p *pattern, masks []int, pastLastRow bool) (rows []string) {
	shortest := make([]string, len(masks))
	for start := range masks {
		p.match(attempt{rest: masks[start:]}, 0, func(a attempt) {
			if shortest[start] == "" || len(a.assigned) < len(shortest[start]) {
				shortest[start] = a.assigned
			}
		})
	}
	for from, end := 0, 1; end <= len(masks); end++ {
		for start := from; start < end; start++ {
			if start+len(shortest[start]) != end {
				continue
			}
			var sums [patternVariables]int
			for i, variable := range shortest[start] {
				sums[variable-'0'] += 1 << (start + i)
			}
			rows = append(rows, fmt.Sprintf("%d, %d, %d, %d", start, sums[0], sums[1], sums[2]))
			if pastLastRow {
				from = end
				break
			}
		}
	}
	return rows
}

func TestRandomPatternsAgreeWithBacktracking(t *testing.T) {
	matches := 0
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		last := &pattern{variable: r.IntN(patternVariables), least: 1, most: 1}
		p := &pattern{operator: " ", parts: []*pattern{randomPattern(r, 2), last}, least: 1, most: 1}
		var masks []int
		var values, measures, defines []string
		for n := range 12 {
			masks = append(masks, []int{1, 2, 4, 1, 2, 4, 3, 5, 6, 7}[r.IntN(10)])
			values = append(values, fmt.Sprintf("(%d, %d, %d, TIMESTAMP '2024-01-01 00:00:%02[1]d')", n, 1<<n, masks[n]))
		}
		for v := range patternVariables {
			if !strings.Contains(p.String(), fmt.Sprint("v", v)) {
				measures = append(measures, fmt.Sprintf("0 AS s%d", v))
				continue
			}
			measures = append(measures, fmt.Sprintf("COALESCE(SUM(v%d.weight), 0) AS s%[1]d", v))
			history := []string{"", " AND FIRST(n) >= 0"}[seed/2%2] // which prevents the merging of partial matches
			defines = append(defines, fmt.Sprintf("v%d AS MOD(mask / %d, 2) = 1%s", v, 1<<v, history))
		}
		got, err := run(t, fmt.Sprintf(`SET 'execution.runtime-mode' = 'batch';
			WITH t (n, weight, mask, ts) AS (VALUES %s) SELECT * FROM t MATCH_RECOGNIZE (ORDER BY ts MEASURES FIRST(n) AS head, %s
			AFTER MATCH SKIP %s PATTERN (%s) DEFINE %s)`,
			strings.Join(values, ", "), strings.Join(measures, ", "), []string{"PAST LAST ROW", "TO NEXT ROW"}[seed%2], p, strings.Join(defines, ", ")))
		if err != nil {
			t.Fatalf("seed %d, %s: %v", seed, p, err)
		}
		want := bruteForce(p, masks, seed%2 == 0)
		if matches += len(want); !slices.Equal(got.rows, want) {
			t.Errorf("seed %d, %s over %v: %q, want %q", seed, p, masks, got.rows, want)
		}
	}
	if matches < 300 {
		t.Errorf("the patterns have only %d matches", matches)
	}
}
