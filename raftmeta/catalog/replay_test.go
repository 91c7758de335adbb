package catalog

import "testing"

func TestDotsInTopicNamesRequireFormat47(t *testing.T) {
	for name, from := range map[string]int{"a": 0, "a.b": 47, "a.b.-built-1": 47, ".a": -1, "a.": -1, "a..b": -1, "..": -1, "a.b/c": -1, "": -1} {
		for _, level := range []int{0, 46, 47} {
			if err := (Settings{Level: level}).checkTopicName(name); (err == nil) != (from >= 0 && level >= from) {
				t.Errorf("%q at level %d: got %v", name, level, err)
			}
		}
	}
}
