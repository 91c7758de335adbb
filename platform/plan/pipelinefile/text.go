package pipelinefile

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/weirstream/weir/platform/base/nearest"
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/record/format/charset"
)

// decode converts a file to UTF-8 from the encoding in which an editor saved it.
func decode(file []byte) ([]byte, []pipelinespec.Problem) {
	text, err := charset.Text(file, "")
	if err != nil {
		return nil, []pipelinespec.Problem{{Message: "cannot read the file: " + err.Error()}}
	}
	if !utf8.Valid(text) {
		line := 1
		for rest := text; len(rest) > 0; {
			r, size := utf8.DecodeRune(rest)
			if r == utf8.RuneError && size == 1 {
				break
			}
			if r == '\n' {
				line++
			}
			rest = rest[size:]
		}
		return nil, []pipelinespec.Problem{{Pos: pipelinespec.Pos{Line: line, Column: 1}, Message: "the line is not valid UTF-8", Hint: "save the file with UTF-8 encoding"}}
	}
	return text, nil
}

// lookalikes are characters that replace their ASCII equivalents in text copied from web pages and word processors.
var lookalikes = []struct{ sign, name, plain string }{
	{"\t", "a tab", "spaces"},
	{"\u00a0", "a no-break space", "a regular space"},
	{"\u3000", "an ideographic space", "a regular space"},
	{"\u201c", "a typographic quote", `"`},
	{"\u201d", "a typographic quote", `"`},
	{"\u201e", "a typographic quote", `"`},
	{"\u2018", "a typographic quote", "'"},
	{"\u2019", "a typographic quote", "'"},
	{"\uff1a", "a full-width colon", ":"},
	{"\uff0c", "a full-width comma", ","},
	{"```", "a Markdown code fence", "nothing"},
}

// explain points out lookalike characters in the line of each problem, or also above it if the text is not valid YAML.
func explain(text []byte, problems []pipelinespec.Problem) []pipelinespec.Problem {
	lines := strings.Split(string(text), "\n")
	for i := range problems {
		p := &problems[i]
		if nearest.IsCorrection(p.Hint) {
			continue
		}
		first, last := p.Pos.Line, min(p.Pos.Line, len(lines))
		if p.Hint == notYAML {
			first = 1
			if last == 0 {
				last = len(lines)
			}
		}
		for n := last; n >= max(first, 1); n-- {
			if found := lookalike(lines[n-1]); found != "" {
				p.Hint = fmt.Sprintf("line %d contains %s", n, found)
				break
			}
		}
	}
	return problems
}

func lookalike(line string) string {
	line, _, _ = strings.Cut(line, " #")
	for _, l := range lookalikes {
		if at := strings.Index(line, l.sign); at >= 0 {
			return fmt.Sprintf("%s in column %d: replace it with %s", l.name, utf8.RuneCountInString(line[:at])+1, l.plain)
		}
	}
	return ""
}
