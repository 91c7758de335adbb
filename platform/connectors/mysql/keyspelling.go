package mysql

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/database"
	"github.com/weirstream/weir/platform/record/batch"
)

// spelledKey is a key column that converts strings; see database.MisspelledKey.
type spelledKey struct {
	at      int // in the sink's schema
	accepts func(key string) bool
}

// checkSpellings rejects the upserts whose keys would be stored in another spelling, and omits the deletes of such keys.
func (s *statements) checkSpellings(b *batch.Batch) error {
	for _, key := range s.spelledKeys {
		c := &b.Columns[key.at]
		changes := func(row int32) bool { return !c.Null(int(row)) && !key.accepts(string(c.BytesAt(int(row)))) }
		if slices.ContainsFunc(s.kept, changes) {
			return database.MisspelledKey(b.Schema.Fields[key.at].Name)
		}
		s.gone = slices.DeleteFunc(s.gone, changes)
	}
	return nil
}

// spellingCheck returns a function that accepts one spelling of each of the column's values, or nil if they have no others.
func (c *column) spellingCheck(padded bool) func(key string) bool {
	const integer, date = `-?(0|[1-9]\d*)`, `\d{4}-\d\d-\d\d`
	size, scale := c.modifiers()
	matches := func(pattern string, fractionDigits int) func(string) bool {
		if fractionDigits > 0 {
			pattern += fmt.Sprintf(`\.\d{%d}`, fractionDigits)
		}
		re := regexp.MustCompile("^" + pattern + "$")
		return func(key string) bool {
			return re.MatchString(key) && (key[0] != '-' || strings.ContainsAny(key, "123456789"))
		}
	}
	switch all := labels(c.full); {
	case c.kind == "char" && !padded, c.kind == "varchar" && !padded:
		return func(key string) bool {
			return (len(key) <= size || c.storedString(key) == key) && (c.kind == "varchar" || !strings.HasSuffix(key, " "))
		}
	case c.kind == "enum":
		return func(key string) bool { return slices.Contains(all, key) || slices.Contains(all, mask(key)) }
	case c.kind == "set":
		return func(key string) bool {
			return key == "" || c.storedString(key) == key && !slices.ContainsFunc(strings.Split(key, ","), func(member string) bool {
				return !slices.Contains(all, member) && !slices.Contains(all, mask(member))
			})
		}
	case c.kind == "binary":
		return func(key string) bool { return len(key) == size }
	case c.kind == "uuid":
		return matches(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`, 0)
	case c.kind == "inet4", c.kind == "inet6":
		return func(key string) bool {
			address, err := netip.ParseAddr(key)
			return err == nil && (c.kind == "inet4" && address.Is4() || c.kind == "inet6" && string(appendINET6(nil, address.As16())) == key)
		}
	case c.kind == "float", c.kind == "double":
		return func(key string) bool {
			value, err := strconv.ParseFloat(key, 64) // database.ExactColumns checks the precision
			return err == nil && key != "-0" && strconv.FormatFloat(value, 'f', -1, 64) == key
		}
	case c.kind == "year":
		return matches(`(0000|[12]\d{3})`, 0)
	case c.class == numbers, c.class == truths:
		return matches(integer, scale)
	case c.class == dates:
		return matches(date, 0)
	case c.class == moments:
		return matches(date+` \d\d:\d\d:\d\d`, size)
	case c.class == clocks:
		return matches(`-?[1-9]?\d\d:\d\d:\d\d`, size)
	}
	return nil
}
