package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

func exampleOutput() string {
	var out strings.Builder
	out.WriteString("\x1b[0m\x1b[0m")
	for i, name := range endToEndCases {
		fmt.Fprintf(&out, "%s   bin/weir   %d.00 µs per record\n%[1]s   %[3]s   6.00 µs per record\n", name, i+1, []string{"flink", "duckdb"}[i/2])
	}
	for i, query := range nexmarkQueries {
		ratio := 2 + i%2*6
		fmt.Fprintf(&out, "| %s | 5.0 M | 300 K | %d K | %d.0 |\n", query[0], 300*ratio, ratio)
	}
	return out.String()
}

func TestFiguresReplaceOnlyTheMarkedPartsOfThePages(t *testing.T) {
	endToEnd, first := parseEndToEnd(exampleOutput())
	nexmark, second := parseNexmark(exampleOutput())
	r := report{EndToEnd: endToEnd, Nexmark: nexmark}
	for path, wants := range map[string][]string{
		"README.md":                    {"6.0 times for a projection, 3.0 for a window", "2.0 to 8.0 times, with a geometric mean of 4.0"},
		"docs/internals/benchmarks.md": {"| `window` | 4.00 µs | DuckDB 6.00 µs | 1.5 |\n", "| q1 | Decimal projection | 2.4 M | 300,000 | 8.0 |\n"},
	} {
		page, readErr := os.ReadFile("../../../../" + path)
		got, err := r.render(string(page))
		if err = errors.Join(first, second, readErr, err); err != nil {
			t.Fatal(err)
		}
		for _, want := range wants {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %q", path, want)
			}
		}
		if block.ReplaceAllString(got, "") != block.ReplaceAllString(string(page), "") {
			t.Errorf("%s has changed outside its figures", path)
		}
	}
}

func TestMissingAndInvalidFiguresAreRejected(t *testing.T) {
	for old, invalid := range map[string]string{"| q23": "", "300 K": "-300 K", "8.0 |": "inf |", "2.0 |": "nan |", "600 K": "0 K"} {
		if _, err := parseNexmark(strings.Replace(exampleOutput(), old, invalid, 1)); err == nil {
			t.Errorf("%q instead of %q was accepted", invalid, old)
		}
	}
}

func TestNexmarkFiguresAreMediansOfTheRounds(t *testing.T) {
	got, err := parseNexmark(exampleOutput() + "| q0 | 5.0 M | 100 K | 900 K | 9.0 |\n| q0 | 5.0 M | 200 K | 1000 K | 5.0 |\n")
	if want := (result{Name: "q0", Description: "Pass-through", Weir: 900, Peer: 200, Ratio: 5}); err != nil || got[0] != want {
		t.Errorf("got %v, want %v first: %v", got, want, err)
	}
}
