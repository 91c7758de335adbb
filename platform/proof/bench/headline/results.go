package main

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// result compares Weir with a peer.
type result struct {
	Name, Description string
	Weir, Peer        float64 // µs per record, or for Nexmark, thousands of events per CPU second
	Ratio             float64 // of Weir's throughput to the peer's
}

var endToEndCases = []string{"kafka-projection", "kafka-window", "projection", "window"}

var nexmarkQueries = [][2]string{
	{"q0", "Pass-through"},
	{"q1", "Decimal projection"},
	{"q2", "Filter"},
	{"q3", "Filtered join"},
	{"q4", "Join and two-level aggregation"},
	{"q5", "Sliding window maximum"},
	{"q7", "Highest bid per window"},
	{"q8", "Window join"},
	{"q9", "Join and top-1"},
	{"q11", "Session windows"},
	{"q12", "Processing-time windows"},
	{"q13", "Lookup join"},
	{"q14", "Decimal and string expressions"},
	{"q15", "Filtered distinct counts"},
	{"q16", "Distinct counts for 10,000 groups"},
	{"q17", "Eight aggregates"},
	{"q18", "Deduplication"},
	{"q19", "Top-10 per key"},
	{"q20", "Join of wide rows"},
	{"q21", "Regular expression"},
	{"q22", "String splitting"},
	{"q23", "Three-way join"},
}

// parseEndToEnd parses the output of endtoend/compare.py.
func parseEndToEnd(output string) (results []result, _ error) {
	for _, name := range endToEndCases {
		r := result{Name: name}
		if err := scan(output, name+` +\S*weir +(\S+) µs.*\n`+name+` +(?:flink|duckdb) +(\S+) µs`, &r.Weir, &r.Peer); err != nil {
			return nil, fmt.Errorf("case %s: %w", name, err)
		}
		r.Ratio = r.Peer / r.Weir
		results = append(results, r)
	}
	return results, nil
}

// parseNexmark parses the output of any number of runs of flink/compare.sh.
func parseNexmark(output string) (results []result, _ error) {
	for _, query := range nexmarkQueries {
		r := result{Name: query[0], Description: query[1]}
		if err := scan(output, `\| `+r.Name+` \| \S+ M \| (\S+) K \| (\S+) K \| (\S+) \|`, &r.Peer, &r.Weir, &r.Ratio); err != nil {
			return nil, fmt.Errorf("query %s: %w", r.Name, err)
		}
		results = append(results, r)
	}
	return results, nil
}

// mavenColorReset is printed by Maven even in batch mode, before the first result.
const mavenColorReset = "\x1b[0m"

// scan sets each figure to its median in the lines that start with a pattern. The figures are differences, which noise can
// make negative.
func scan(output, pattern string, figures ...*float64) error {
	matches := regexp.MustCompile("(?m)^"+pattern).FindAllStringSubmatch(strings.ReplaceAll(output, mavenColorReset, ""), -1)
	if matches == nil {
		return fmt.Errorf("no line of the output matches %s", pattern)
	}
	for i, figure := range figures {
		var values []float64
		for _, match := range matches {
			v, err := strconv.ParseFloat(match[i+1], 64)
			if err != nil || v <= 0 || math.IsNaN(v) || math.IsInf(v, 0) {
				return fmt.Errorf("expected a positive figure, got %q; measure for longer", match[i+1])
			}
			values = append(values, v)
		}
		slices.Sort(values)
		*figure = (values[(len(values)-1)/2] + values[len(values)/2]) / 2
	}
	return nil
}
