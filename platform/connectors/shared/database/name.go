package database

import (
	"fmt"
	"regexp"
	"strings"
)

// Name is a case-sensitive table name, optionally qualified. A part that contains a dot is enclosed in double quotes.
type Name string

// Qualify returns the name that consists of the given parts.
func Qualify(parts ...string) Name {
	for i, part := range parts {
		if strings.ContainsAny(part, `."`) {
			parts[i] = `"` + strings.ReplaceAll(part, `"`, `""`) + `"`
		}
	}
	return Name(strings.Join(parts, "."))
}

var quotedPart = regexp.MustCompile(`^"((?:[^"]|"")*)"`)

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
			quoted := quotedPart.FindStringSubmatch(rest)
			if quoted == nil {
				return nil, fmt.Errorf("%s: unterminated quote", n)
			}
			part, rest = strings.ReplaceAll(quoted[1], `""`, `"`), rest[len(quoted[0]):]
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
