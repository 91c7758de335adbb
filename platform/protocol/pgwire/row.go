package pgwire

import (
	"encoding/json"
	"errors"
)

var errRow = errors.New("malformed result row")

// cut splits a row, which is a JSON array without white space, into its values. The values share the row's memory, and
// into is reused.
func cut(row []byte, into []json.RawMessage) ([]json.RawMessage, error) {
	into = into[:0]
	if len(row) < 2 || row[0] != '[' || row[len(row)-1] != ']' {
		return nil, errRow
	}
	from, depth := 1, 0
	for i := 1; i < len(row); i++ {
		switch row[i] {
		case '"':
			for i++; i < len(row) && row[i] != '"'; i++ {
				if row[i] == '\\' {
					i++
				}
			}
		case '[', '{':
			depth++
		case ']', '}':
			if depth--; depth < 0 {
				if i != len(row)-1 {
					return nil, errRow
				}
				if i > 1 {
					into = append(into, row[from:i])
				}
				return into, nil
			}
		case ',':
			if depth == 0 {
				into = append(into, row[from:i])
				from = i + 1
			}
		}
	}
	return nil, errRow
}
