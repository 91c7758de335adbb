package textfile

import (
	"slices"
	"strings"
	"testing"
)

func TestTheEndOfAFile(t *testing.T) {
	unclosed := "2: (" + errUnclosed.Error() + ")"
	for _, c := range []struct {
		format, text string
		want         []string
	}{
		{"json", "[\n{\"id\":1},\n", []string{`1:{"id":1}`, unclosed}},
		{"json", `[{"id":1}`, []string{`1:{"id":1}`, unclosed}},
		{"json", `[{"id":1},{"id`, []string{`1:{"id":1}`, `2:{"id`}},
		{"json", "[{\"id\":1},{\"id\":x}]\n", []string{`1:{"id":1}`, `2:{"id":x}`}},
		{"json", `[{"id":NaN,"s":"\"}","o":{}},{"id":2}]`, []string{`1:{"id":NaN,"s":"\"}","o":{}}`, `2:{"id":2}`}},
		{"json", "{\"id\":1}\r\n\x1a", []string{`1:{"id":1}`}},
		{"json", `{"id":1}{"id":NaN}{"id":3}`, []string{`1:{"id":1}`, `2:{"id":NaN}`, `3:{"id":3}`}},
		{"csv", "id,name\r\n1,a\x1a\r\n2,b\x1a", []string{"2:1,a\x1a", "3:2,b"}},
		{"csv", "id,name\r\n1,a\r\n\x1a", []string{"2:1,a"}},
		{"raw", "a\x1a", []string{"1:a\x1a"}},
	} {
		for _, size := range []int{1, 1 << 10} {
			r := open(t, &pieces{text: c.text, size: size}, Options{Format: c.format, Schema: people, Header: WithHeader})
			if got, _ := readAll(t, r); !slices.Equal(got, c.want) {
				t.Errorf("%q in pieces of %d: got %q, want %q", c.text, size, got, c.want)
			}
		}
	}
}

func TestAHeaderErrorIsReportedOnce(t *testing.T) {
	err := open(t, strings.NewReader(`"id" "name"`), Options{Format: "csv", Schema: people, Header: WithHeader}).Begin()
	if err == nil || strings.Count(err.Error(), "after a closing quote") != 1 {
		t.Errorf("got %v", err)
	}
}
