package diagnose

import "strings"

// InputGaps is how often a source has skipped input that was no longer available.
type InputGaps struct {
	Source string
	Gaps   uint64
}

// Omissions returns the causes that describe rows that are missing from the results.
func (f *Facts) Omissions() []Cause { return append(f.lateRows(), f.missingInput()...) }

func (f *Facts) missingInput() (out []Cause) {
	if f.DeadLetters > 0 {
		out = append(out, Cause{Kind: Refuses, Do: "weir deadletter list " + f.Name,
			Text: sentence("%s and not replayed or deleted", many(int64(f.DeadLetters), "record was rejected as a dead letter", "records were rejected as dead letters"))})
	}
	for _, g := range f.InputGaps {
		out = append(out, Cause{Kind: SkippedInput, Operator: g.Source, Do: "increase the retention of its input",
			Text: sentence("Source %s skipped input that was no longer available (%s)", g.Source, many(int64(g.Gaps), "gap", "gaps"))})
	}
	if text := strings.Join(f.Incomplete, "; "); text != "" {
		out = append(out, Cause{Kind: IsIncomplete, Text: sentence("%s", strings.ToUpper(text[:1])+text[1:]),
			Do: "replay or delete any dead letters (for a mirror, resync their tables and then delete them), run a backfill, or accept the missing rows with weir pipeline acknowledge " + f.Name})
	}
	return out
}
