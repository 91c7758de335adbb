package cli

import (
	_ "embed"
	"encoding/json"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// releasedReasons lists the message templates from which the releases a1daa13 and de01b096 build
// dead-letter reasons, one per line, with %v in place of each value. Users' golden files contain
// these messages, which have since been reworded.
//
//go:embed released_reasons.txt
var releasedReasons string

// quotedValue matches a quoted column name or value in a reason.
var quotedValue = lazyregexp.New(`"((?:[^"\\]|\\.)*)"`)

// splitReason returns the reason of a dead letter and a key made of all its other fields.
func (r goldenRow) splitReason() (reason, rest string, ok bool) {
	var fields map[string]json.RawMessage
	if r.output != DeadLettersSink || json.Unmarshal([]byte(r.canon), &fields) != nil || json.Unmarshal(fields["reason"], &reason) != nil {
		return "", "", false
	}
	delete(fields, "reason")
	key, err := json.Marshal(fields)
	return reason, string(key), err == nil
}

// pairRewordedReasons removes the pairs of a missing and an unexpected dead letter that differ
// only because Weir has reworded the reason.
func pairRewordedReasons(missing, unexpected []goldenRow) (stillMissing, stillUnexpected []goldenRow) {
	candidates, reasons := map[string][]int{}, make([]string, len(unexpected))
	for i, row := range unexpected {
		if reason, rest, ok := row.splitReason(); ok {
			candidates[rest], reasons[i] = append(candidates[rest], i), reason
		}
	}
	paired := make([]bool, len(unexpected))
	pair := func(row goldenRow) bool {
		reason, rest, _ := row.splitReason() // other rows have no candidates
		for _, i := range candidates[rest] {
			if !paired[i] && isReworded(reason, reasons[i]) {
				paired[i] = true
				return true
			}
		}
		return false
	}
	for _, row := range missing {
		if !pair(row) {
			stillMissing = append(stillMissing, row)
		}
	}
	for i, row := range unexpected {
		if !paired[i] {
			stillUnexpected = append(stillUnexpected, row)
		}
	}
	return stillMissing, stillUnexpected
}

// isReworded reports whether expected uses a released template that actual no longer uses, and
// actual still mentions every value that expected quotes. A function's own error text matches no
// template, so it must be equal.
func isReworded(expected, actual string) bool {
	for _, m := range quotedValue.FindAllStringSubmatch(expected, -1) {
		if !strings.Contains(actual, m[1]) {
			return false
		}
	}
	for line := range strings.Lines(releasedReasons) {
		if template := strings.TrimSpace(line); usesTemplate(expected, template) && !usesTemplate(actual, template) {
			return true
		}
	}
	return false
}

// usesTemplate reports whether text contains the literal parts of template in order, ending at a word boundary.
func usesTemplate(text, template string) bool {
	for part := range strings.SplitSeq(template, "%v") {
		var found bool
		if _, text, found = strings.Cut(text, part); !found {
			return false
		}
	}
	return text == "" || text[0] < 'a' || text[0] > 'z'
}
