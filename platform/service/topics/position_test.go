package topics

import (
	"reflect"
	"testing"
)

func FuzzParsePosition(f *testing.F) {
	for _, seed := range []string{"orders@3.17", "a.b@1.0.18446744073709551615", "orders@3", "@1", "orders@", "orders@1..2"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParsePosition(text)
		if again, _ := ParsePosition(p.String()); err == nil && !reflect.DeepEqual(p, again) {
			t.Errorf("%q is %v, but its text is %v", text, p, again)
		}
	})
}
