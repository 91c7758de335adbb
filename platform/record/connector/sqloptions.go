package connector

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/base/duration"
)

// Options converts the string options of a WITH clause, such as '5', 'true', '10 s' and '8 mb', to
// typed values. An invalid value stays a string, which Read rejects.
func (s Spec) Options(with map[string]string) map[string]any {
	out := make(map[string]any, len(with))
	for _, option := range slices.Sorted(maps.Keys(with)) {
		text := with[option]
		f, _ := s.Field(option)
		out[option] = text
		if f == nil {
			continue
		}
		switch f.Type {
		case Flag:
			if b, err := strconv.ParseBool(strings.ToLower(strings.TrimSpace(text))); err == nil {
				out[option] = b
			}
		case Number:
			if n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 53); err == nil {
				out[option] = n
			}
		case Duration:
			if d, ok := duration.ParseSQL(text); ok {
				out[option] = d.String()
			}
		}
	}
	return s.Settle(out)
}
