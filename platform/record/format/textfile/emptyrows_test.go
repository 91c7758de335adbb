package textfile

import (
	"slices"
	"strings"
	"testing"
	"testing/iotest"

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

func TestEmptyRowsAboveAHeaderAreSkipped(t *testing.T) {
	for text, want := range map[string][]string{
		",,\r\nname,id,size\r\na,1,2\r\n":                     {"3:a,1,2"},
		";;\n\n\"\";;\n\"name\";id;size\na;1;2":               {"5:a;1;2"},
		strings.Repeat(",,,\n", 40) + ",name,id,size\n,a,1,2": {"42:,a,1,2"},
	} {
		for _, header := range []Header{WithHeader, HeaderIfNamed, HeaderUnlessData} {
			r := open(t, iotest.OneByteReader(strings.NewReader(text)), Options{Format: "csv", Schema: people, Header: header})
			if got, _ := readAll(t, r); !slices.Equal(got, want) || r.Head() == nil {
				t.Errorf("%q, header %s: got %q, want %q", text, header, got, want)
			}
		}
	}
	r := open(t, strings.NewReader(",,\n1,a,2\n"), Options{Format: "csv", Schema: people, Header: HeaderIfNamed})
	if got, _ := readAll(t, r); !slices.Equal(got, []string{"1:,,", "2:1,a,2"}) {
		t.Errorf("without a header: got %q", got)
	}
}

func TestARowAboveTheHeaderIsDetectedWhateverTheSizeOfEachRead(t *testing.T) {
	r, err := New(iotest.OneByteReader(strings.NewReader("1,b,3\nname,id,size\na,1,2\n")), Options{Format: "csv", Schema: people, Header: HeaderUnlessData, Stored: true})
	if err == nil {
		err = r.Begin()
	}
	if err == nil || !strings.Contains(err.Error(), "the header is on line 2") {
		t.Errorf("got the error %v", err)
	}
}
