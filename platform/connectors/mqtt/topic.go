package mqtt

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// validateName checks a topic name against MQTT 5.0, sections 1.5.4 and 4.7. Brokers close the connection when they
// receive an invalid name.
func validateName(name string) error {
	switch {
	case name == "":
		return errors.New("the topic name is empty")
	case len(name) > math.MaxUint16:
		return fmt.Errorf("the topic name is %d bytes long, but the limit is %d", len(name), math.MaxUint16)
	case strings.ContainsAny(name, "+#"):
		return fmt.Errorf("invalid topic name %.200q: the wildcards + and # are not allowed when publishing", name)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, disallowed):
		return fmt.Errorf("invalid topic name %.200q: it must be valid UTF-8 without control characters", name)
	}
	return nil
}

func disallowed(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.Is(unicode.Noncharacter_Code_Point, r)
}

func validateFilter(filter string) error {
	levels := strings.Split(filter, "/")
	for i, level := range levels {
		if strings.ContainsAny(level, "+#") && len(level) > 1 || level == "#" && i < len(levels)-1 {
			return fmt.Errorf("invalid topic filter %q: a wildcard must occupy an entire level, and # must be the last level", filter)
		}
	}
	return nil
}

// unshared returns the topic filter of a shared subscription without its group. Other filters are unchanged.
func unshared(filter string) string {
	if shared, ok := strings.CutPrefix(filter, "$share/"); ok {
		_, filter, _ = strings.Cut(shared, "/")
		return filter
	}
	return strings.TrimPrefix(filter, "$queue/") // EMQX
}

// matches reports whether a subscription to filter can receive messages with the topic name.
func matches(filter, name string) bool {
	if filter = unshared(filter); strings.HasPrefix(filter, "$") && !strings.HasPrefix(name, "$") {
		return true // a broker-specific prefix, such as $exclusive/ in EMQX
	}
	for {
		want, filterRest, moreFilter := strings.Cut(filter, "/")
		got, nameRest, moreName := strings.Cut(name, "/")
		switch {
		case want == "#":
			return true
		case want != "+" && want != got:
			return false
		case !moreFilter || !moreName:
			return moreFilter == moreName || filterRest == "#"
		}
		filter, name = filterRest, nameRest
	}
}
