package faker

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// functions are the directives that compute their values, by normalized name.
var functions = map[string]func(args []string) (producer, error){
	"regexify":             regexify,
	"numerify":             placeholders("#"),
	"letterify":            placeholders("?"),
	"bothify":              placeholders("#?"),
	"number.numberbetween": numberBetween,
	"number.randomdouble":  randomDouble,
	"number.randomnumber":  randomNumber,
	"number.digits":        digits,
	"random.nextint":       nextInt,
	"date.past":            relativeTime(-1),
	"date.future":          relativeTime(1),
	"date.birthday":        birthday,
	"timeanddate.past":     relativeTime(-1),
	"timeanddate.future":   relativeTime(1),
	"timeanddate.birthday": birthday,
}

// maxMagnitude bounds numeric arguments, so that the differences between them do not overflow.
const maxMagnitude = 1<<62 - 1

// integers parses the arguments of a directive, whose number must be one of counts.
func integers(args []string, usage string, counts ...int) ([]int64, error) {
	out := make([]int64, len(args))
	valid := slices.Contains(counts, len(args))
	for i, a := range args {
		n, err := strconv.ParseInt(strings.TrimSpace(a), 10, 64)
		out[i], valid = n, valid && err == nil && n >= -maxMagnitude && n <= maxMagnitude
	}
	if !valid {
		return nil, fmt.Errorf("expected the arguments %s", usage)
	}
	return out, nil
}

// between returns a number from the lesser bound up to, but excluding, the greater one.
func (d *draw) between(a, b int64) int64 {
	if a == b {
		return a
	}
	return min(a, b) + d.Int64N(max(a, b)-min(a, b))
}

func integerIn(from, to int64) producer {
	return func(d *draw) { d.text = strconv.AppendInt(d.text, d.between(from, to), 10) }
}

func numberBetween(args []string) (producer, error) {
	n, err := integers(args, "'min','max'", 2)
	if err != nil {
		return nil, err
	}
	return integerIn(n[0], n[1]), nil
}

// nextInt excludes a single bound, but includes both of two bounds.
func nextInt(args []string) (producer, error) {
	n, err := integers(args, "'limit' or 'min','max'", 1, 2)
	switch {
	case err != nil:
		return nil, err
	case len(n) == 1:
		return integerIn(0, n[0]), nil
	}
	return integerIn(n[0], n[1]+1), nil
}

// maxDigits is the number of decimal digits that always fit in a BIGINT.
const maxDigits = 18

func randomNumber(args []string) (producer, error) {
	length, strict := int64(9), len(args) == 2 && args[1] == "true"
	if len(args) > 0 {
		n, err := integers(args[:1], "'digits'", 1)
		if err != nil || n[0] < 1 || n[0] > maxDigits {
			return nil, fmt.Errorf("the number of digits must be between 1 and %d", maxDigits)
		}
		length = n[0]
	}
	limit := int64(math.Pow10(int(length)))
	if strict {
		return integerIn(limit/10, limit), nil
	}
	return integerIn(0, limit), nil
}

func digits(args []string) (producer, error) {
	n, err := integers(args, "'count'", 1)
	if err != nil || n[0] < 0 || n[0] > maxValueRunes {
		return nil, fmt.Errorf("the number of digits must be an integer from 0 to %d", maxValueRunes)
	}
	return placeholders("#")([]string{strings.Repeat("#", int(n[0]))})
}

func randomDouble(args []string) (producer, error) {
	n, err := integers(args, "'decimals','min','max'", 3)
	if err != nil {
		return nil, err
	}
	return func(d *draw) {
		d.text = strconv.AppendFloat(d.text, float64(n[1])+d.Float64()*float64(n[2]-n[1]), 'f', int(min(max(n[0], 0), maxDigits)), 64)
	}, nil
}

// placeholders returns a directive that replaces # by a digit, ? by a letter, or both.
func placeholders(symbols string) func(args []string) (producer, error) {
	return func(args []string) (producer, error) {
		if len(args) == 0 || len(args) > 2 {
			return nil, errors.New("expected one or two arguments: a pattern and, optionally, 'true' for uppercase letters")
		}
		firstLetter := byte('a')
		if len(args) == 2 && args[1] == "true" {
			firstLetter = 'A'
		}
		return func(d *draw) {
			for _, c := range []byte(args[0]) {
				switch {
				case strings.IndexByte(symbols, c) < 0:
				case c == '#':
					c = '0' + byte(d.IntN(10))
				default:
					c = firstLetter + byte(d.IntN(26))
				}
				d.text = append(d.text, c)
			}
		}, nil
	}
}

var millisPerUnit = map[string]int64{"MILLISECONDS": 1, "SECONDS": 1000, "MINUTES": 60_000, "HOURS": 3_600_000, "DAYS": 86_400_000}

const (
	millisPerYear = 36525 * 864_000
	// maxYears keeps generated times within the range of SQL's timestamps.
	maxYears = 1000
)

// timeBetween generates times whose distance from the row's time is within two bounds, in milliseconds.
func timeBetween(from, to int64) producer {
	return func(d *draw) {
		d.text = time.UnixMilli(d.now/1000+d.between(from, to)).UTC().AppendFormat(d.text, "2006-01-02 15:04:05.000")
	}
}

func relativeTime(direction int64) func(args []string) (producer, error) {
	const usage = "'atMost','unit' or 'atMost','minimum','unit', with the unit MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS"
	return func(args []string) (producer, error) {
		if len(args) == 0 || millisPerUnit[strings.ToUpper(args[len(args)-1])] == 0 {
			return nil, fmt.Errorf("expected the arguments %s", usage)
		}
		unit := millisPerUnit[strings.ToUpper(args[len(args)-1])]
		n, err := integers(args[:len(args)-1], usage, 1, 2)
		if err != nil {
			return nil, err
		}
		if n = append(n, 0); slices.Min(n) < 0 || slices.Max(n) > maxYears*millisPerYear/unit {
			return nil, fmt.Errorf("the time range must be between 0 and %d years", maxYears)
		}
		return timeBetween(direction*n[0]*unit, direction*n[1]*unit), nil
	}
}

func birthday(args []string) (producer, error) {
	ages, err := integers(args, "'minAge','maxAge'", 0, 2)
	if err != nil {
		return nil, err
	}
	if ages = append(ages, 18, 65); slices.Min(ages) < 0 || slices.Max(ages) > maxYears {
		return nil, fmt.Errorf("the minimum and maximum age must be between 0 and %d years", maxYears)
	}
	return timeBetween(-ages[0]*millisPerYear, -ages[1]*millisPerYear), nil
}
