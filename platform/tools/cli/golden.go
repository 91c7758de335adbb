package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/record/format/textfile"
)

// outputField names the output that an expected line belongs to.
const outputField = "@output"

// retractsField marks a line that retracts an earlier row.
const retractsField = "@retracts"

// maxShown bounds how many differing lines of a case are shown.
const maxShown = 20

// goldenRow is an output line in comparable form: its fields without @output,
// names sorted at every level, numbers as they were written.
type goldenRow struct {
	output   string
	retracts bool
	canon    string
	line     []byte // as it came, for --update
}

func parseGolden(text []byte) ([]goldenRow, error) {
	records, err := textfile.New(bytes.NewReader(text), textfile.Options{Format: "json"})
	if err != nil {
		return nil, err
	}
	var rows []goldenRow
	for {
		rec, err := records.Next()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		r, err := parseGoldenLine(bytes.Clone(bytes.TrimSpace(rec.Value)))
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", rec.Number, err)
		}
		rows = append(rows, r)
	}
}

func parseGoldenLine(line []byte) (goldenRow, error) {
	d := json.NewDecoder(bytes.NewReader(line))
	d.UseNumber() // 64-bit integers and decimals keep every digit
	var v any
	if err := d.Decode(&v); err != nil {
		return goldenRow{}, fmt.Errorf("invalid JSON: %w", err)
	}
	r := goldenRow{line: line}
	if m, ok := v.(map[string]any); ok {
		if s, ok := m[outputField].(string); ok {
			r.output = s
			delete(m, outputField)
		}
		r.retracts = m[retractsField] == true
	}
	canon, err := json.Marshal(v) // sorts names
	r.canon = string(canon)
	return r, err
}

// goldenRows names each row as the expected lines do: by its output in the
// module, by its sink, or by operator and output. A line without a name belongs
// to the function's first output, or to the only sink. Retractions are marked
// if markRetractions is set or an expected line has the mark.
func goldenRows(rows []TestRow, want []goldenRow, markRetractions bool) ([]goldenRow, error) {
	used := map[string]bool{}
	for _, w := range want {
		used[w.output], markRetractions = true, markRetractions || w.retracts
	}
	alone := len(sinksOf(rows)) <= 1
	got := make([]goldenRow, 0, len(rows))
	for _, r := range rows {
		if fields, isObject := bytes.CutPrefix(r.Line, []byte(`{"`)); isObject && r.Retracts && markRetractions {
			r.Line = append([]byte(`{"`+retractsField+`":true,"`), fields...)
		}
		if r.Sink == DeadLettersSink {
			r.Line = letterTime.ReplaceAll(r.Line, nil)
		}
		g, err := parseGoldenLine(r.Line)
		if err != nil {
			return nil, fmt.Errorf("cannot parse the output of sink %s: %w", r.Sink, err)
		}
		g.line = r.Line
		switch full := r.Operator + "." + r.Output; {
		case r.Sink == DeadLettersSink:
			g.output = DeadLettersSink // never takes the place of a row that is expected
		case used[r.Output]:
			g.output = r.Output
		case used[""] && r.Main:
			g.output = ""
		case used[r.Sink]:
			g.output = r.Sink
		case used[full]:
			g.output = full
		case alone:
			g.output = ""
		default:
			g.output = r.Sink
		}
		got = append(got, g)
	}
	return got, nil
}

// letterTime matches the wall-clock time of a dead letter, which differs in each run.
var letterTime = lazyregexp.New(`,"time":"[^"]*"`)

// compareGolden lists what is missing (-) and what is too much (+).
func compareGolden(want, got []goldenRow) string {
	left := map[string]int{}
	for _, g := range got {
		left[g.output+"\x00"+g.canon]++
	}
	var missing, unexpected []goldenRow
	for _, w := range want {
		k := w.output + "\x00" + w.canon
		if left[k] > 0 {
			left[k]--
			continue
		}
		missing = append(missing, w)
	}
	for _, g := range got {
		k := g.output + "\x00" + g.canon
		if left[k] > 0 {
			left[k]--
			unexpected = append(unexpected, g)
		}
	}
	var diff []string
	for _, w := range missing {
		diff = append(diff, "- "+w.label())
	}
	for _, g := range unexpected {
		diff = append(diff, "+ "+g.told())
	}
	if len(diff) == 0 {
		return ""
	}
	head := fmt.Sprintf("%d expected lines are missing (-), %d lines are unexpected (+):", len(missing), len(unexpected))
	if len(diff) > maxShown {
		more := len(diff) - maxShown
		diff = append(diff[:maxShown:maxShown], fmt.Sprintf("… and %d more", more))
	}
	return head + "\n" + strings.Join(diff, "\n")
}

func (r goldenRow) label() string {
	if r.output == "" {
		return r.canon
	}
	return r.output + " " + r.canon
}

// told is the label of a row that came. Of a dead letter it is what matters to whoever
// wrote the function: why, and which record.
func (r goldenRow) told() string {
	var letter struct {
		Reason string
		Value  []byte
	}
	if r.output != DeadLettersSink || json.Unmarshal(r.line, &letter) != nil || letter.Reason == "" {
		return r.label()
	}
	return fmt.Sprintf("%s %s\n      record: %s", r.output, letter.Reason, strings.ToValidUTF8(string(letter.Value), "\ufffd"))
}

// writeGolden is the text of expected.jsonl.
func writeGolden(rows []goldenRow) []byte {
	var b []byte
	for _, r := range rows {
		if r.output == "" || !bytes.HasPrefix(r.line, []byte{'{'}) {
			b = append(append(b, r.line...), '\n')
			continue
		}
		b = appendText(append(b, `{"`+outputField+`":`...), r.output)
		if rest := bytes.TrimSpace(r.line[1:]); !bytes.Equal(rest, []byte{'}'}) {
			b = append(b, ',')
		}
		b = append(append(b, bytes.TrimSpace(r.line[1:])...), '\n')
	}
	return b
}
