package textfile

import "bytes"

// invalidObjectLength returns the length of a JSON object that is invalid at an offset, or 0 if it does not end in text.
// The length includes all nested objects, which would otherwise be read as records. indent is the object's column.
//
// The object ends with its closing brace. If it is truncated, it ends before the first line that cannot continue it.
func invalidObjectLength(text []byte, invalidAt, indent int, lineEnd byte) int {
	var s bracketScanner
	for start := 0; start < len(text); {
		line, _, _ := bytes.Cut(text[start:], []byte{lineEnd})
		column := len(line) - len(bytes.TrimLeft(line, " \t"))
		if start > 0 && column < len(line) && start+column >= invalidAt && !s.continuesWith(line[column], column > indent) {
			return start
		}
		if n := s.scan(line); n > 0 {
			return start + n
		}
		start += len(line) + 1
	}
	return 0
}

// bracketScanner tracks the nesting of invalid JSON.
type bracketScanner struct {
	open     []byte // the brackets that have not been closed
	arrays   int    // the number of square brackets in open
	previous byte   // the last byte that is not white space or inside a string
}

// continuesWith reports whether a line that starts with a byte belongs to the object.
func (s *bracketScanner) continuesWith(first byte, indented bool) bool {
	switch first {
	case ']':
		return s.arrays > 0 || indented
	case '{':
		element := s.open[len(s.open)-1] == '[' && (s.previous == '[' || s.previous == ',')
		return s.previous == ':' || element || indented && s.arrays > 0
	}
	return true
}

// scan returns the offset after the object's closing brace, or 0 if the line does not contain it. A string ends with its
// line, so that a stray quote does not affect later lines.
func (s *bracketScanner) scan(line []byte) int {
	quoted := false
	for i := 0; i < len(line); i++ {
		b := line[i]
		switch {
		case b == '"':
			quoted = !quoted
		case quoted && b == '\\':
			i++
			continue
		case quoted || b <= ' ':
			continue
		case b == '{':
			s.open = append(s.open, b)
		case b == '[':
			s.open, s.arrays = append(s.open, b), s.arrays+1
		case b == ']' && s.arrays > 0:
			s.close('[')
		case b == '}':
			if s.close('{'); len(s.open) == 0 {
				return i + 1
			}
		}
		s.previous = b
	}
	return 0
}

// close closes the innermost bracket of a kind, and any that are open inside it.
func (s *bracketScanner) close(bracket byte) {
	at := bytes.LastIndexByte(s.open, bracket)
	s.arrays -= bytes.Count(s.open[at:], []byte{'['})
	s.open = s.open[:at]
}
