package textfile

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/record/format"
)

func TestLinesOfOnlyDelimitersAreSkippedBelowAHeader(t *testing.T) {
	for _, c := range []struct {
		text string
		o    Options
		want []string
	}{
		{"id,name,size\n,,\n1,,\n, , ,\r\n,\"\",\n", Options{Header: WithHeader}, []string{"3:1,,", `5:,"",`}},
		{"id;name;size\n;;\n,\n", Options{Header: WithHeader}, []string{"3:,"}},
		{"id,name,size\n,,\n", Options{Header: WithHeader, Said: format.Options{NullGiven: true}}, []string{"2:,,"}},
		{",,\n", Options{Header: NoHeader}, []string{"1:,,"}},
	} {
		c.o.Format, c.o.Schema = "csv", people
		if got, _ := readAll(t, open(t, strings.NewReader(c.text), c.o)); !slices.Equal(got, c.want) {
			t.Errorf("%q: got %q, want %q", c.text, got, c.want)
		}
	}
}
