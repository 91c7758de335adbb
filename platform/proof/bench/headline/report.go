package main

import (
	_ "embed"
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"
	"text/template"
)

// report contains the settings and the results of a run.
type report struct {
	Commit, Machine               string
	Rounds, Records, FlinkSeconds int
	EndToEnd, Nexmark             []result
}

//go:embed tables.tmpl
var tablesText string

var tables = template.Must(template.New("").Funcs(template.FuncMap{"rate": formatRate, "summary": summarize}).Parse(tablesText))

// block matches a part of a page that a template replaces.
var block = regexp.MustCompile(`(?s)(<!-- bench:headline writes "(\w+)" here -->\n).*?(<!-- End of the figures -->)`)

func (r *report) update(path string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	updated, err := r.render(string(page))
	if err != nil {
		return fmt.Errorf("update %s: %w", path, err)
	}
	return os.WriteFile(path, []byte(updated), 0o600)
}

func (r *report) render(page string) (_ string, err error) {
	if !block.MatchString(page) {
		return "", errors.New("the page has no marker for figures")
	}
	page = block.ReplaceAllStringFunc(page, func(old string) string {
		var text strings.Builder
		parts := block.FindStringSubmatch(old)
		err = errors.Join(err, tables.ExecuteTemplate(&text, parts[2], r))
		return parts[1] + text.String() + "\n" + parts[3]
	})
	return page, err
}

func formatRate(thousands float64) string {
	if thousands >= 1000 {
		return fmt.Sprintf("%.1f M", thousands/1000)
	}
	return fmt.Sprintf("%.0f,000", thousands)
}

func summarize(results []result) string {
	lowest, highest, logs := math.Inf(1), 0.0, 0.0
	for _, r := range results {
		lowest, highest, logs = min(lowest, r.Ratio), max(highest, r.Ratio), logs+math.Log(r.Ratio)
	}
	return fmt.Sprintf("%.1f to %.1f times, with a geometric mean of %.1f", lowest, highest, math.Exp(logs/float64(len(results))))
}
