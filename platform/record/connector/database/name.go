package database

import (
	"fmt"
	"strings"
)

// Name is a case-sensitive table name, optionally qualified. A part that contains a dot is enclosed in double quotes.
type Name string

// Check returns an error if the name is invalid.
func (n Name) Check() error {
	_, err := n.Parts()
	return err
}

// Quoted returns the name as quoted SQL identifiers.
func (n Name) Quoted(quote func(string) string) (string, error) {
	parts, err := n.Parts()
	for i, p := range parts {
		parts[i] = quote(p)
	}
	return strings.Join(parts, "."), err
}

// Parts returns the one or two parts of the name.
func (n Name) Parts() ([]string, error) {
	var parts []string
	for rest := string(n); ; {
		var part string
		if strings.HasPrefix(rest, `"`) {
			end := strings.Index(rest[1:], `"`)
			if end < 0 {
				return nil, fmt.Errorf("%s: unterminated quote", n)
			}
			part, rest = rest[1:end+1], rest[end+2:]
		} else if dot := strings.IndexByte(rest, '.'); dot >= 0 {
			part, rest = rest[:dot], rest[dot:]
		} else {
			part, rest = rest, ""
		}
		if part == "" || strings.ContainsRune(part, 0) {
			return nil, n.wrong()
		}
		parts = append(parts, part)
		if rest == "" {
			return parts, nil
		}
		if rest[0] != '.' || len(parts) == 2 {
			return nil, n.wrong()
		}
		rest = rest[1:]
	}
}

func (n Name) wrong() error {
	return fmt.Errorf("invalid table name %q: expected a name such as orders or sales.orders", string(n))
}

// QuoteAll returns the names quoted and separated by commas.
func QuoteAll(names []string, quote func(string) string) string {
	quoted := make([]string, len(names))
	for i, n := range names {
		quoted[i] = quote(n)
	}
	return strings.Join(quoted, ", ")
}
