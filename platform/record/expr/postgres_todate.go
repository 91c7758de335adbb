package expr

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// pgDateField matches a field or a separator of a to_date pattern. PostgreSQL accepts only these spellings.
var pgDateField = regexp.MustCompile(`^(?:YYYY|yyyy|MONTH|Month|month|MON|Mon|mon|MM|mm|DD|dd|[-/., ])`)

// pgToDate is to_date with a pattern. It rejects some input that PostgreSQL accepts, such as trailing characters.
func pgToDate(_ *pgCall, a []Constant) (Constant, error) {
	layout, err := pgDateLayout(a[1].Text)
	if err != nil {
		return Constant{}, err
	}
	t, err := time.Parse(layout, a[0].Text)
	if err != nil || t.Year() < 1 {
		return Constant{}, fmt.Errorf("invalid date %q for the pattern %q", clipped(a[0].Text), clipped(a[1].Text))
	}
	return Constant{Int: t.Unix() / int64(24*time.Hour/time.Second)}, nil
}

// pgDateLayout translates a pattern into a layout of package time.
func pgDateLayout(pattern string) (string, error) {
	var layout strings.Builder
	seen := map[byte]bool{}
	for rest := pattern; rest != ""; {
		field := strings.ToUpper(pgDateField.FindString(rest))
		if field == "" || len(field) > 1 && seen[field[0]] {
			return "", fmt.Errorf("the pattern %q is not supported; use YYYY, MM, Mon, Month and DD, each at most once", clipped(pattern))
		}
		seen[field[0]], rest = true, rest[len(field):]
		// A number can have one digit only if a separator or the end follows.
		padded := rest != "" && !strings.ContainsRune("-/., ", rune(rest[0]))
		switch {
		case field == "YYYY":
			layout.WriteString("2006")
		case field == "MONTH":
			layout.WriteString("January")
		case field == "MON":
			layout.WriteString("Jan")
		case field == "MM" && padded:
			layout.WriteString("01")
		case field == "MM":
			layout.WriteString("1")
		case field == "DD" && padded:
			layout.WriteString("02")
		case field == "DD":
			layout.WriteString("2")
		default:
			layout.WriteString(field)
		}
	}
	return layout.String(), nil
}
