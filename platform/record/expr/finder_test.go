package expr

import (
	"os"
	"strconv"
	"strings"
	"testing"
)

// Each line has a random regular expression, a string, and the result of replaceAll with "#" in Java 17.
func TestRegularExpressionsMatchAsInJava(t *testing.T) {
	data, err := os.ReadFile("testdata/regexps.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		input, errInput := strconv.Unquote(fields[1])
		want, errWant := strconv.Unquote(fields[2])
		n, err := Call("REGEXP_REPLACE", "", Text(input), Text(fields[0]), Text("#"))
		if err != nil || errInput != nil || errWant != nil {
			t.Fatal(line, err, errInput, errWant)
		}
		if got, err := Answer(n); err != nil || got != want {
			t.Errorf("%s in %q: got %q (%v), want %q", fields[0], input, got, err, want)
		} else if re := new(compiled).of(fields[0], nil); re.matches(input) != (want != input) || (re.find(input) != nil) != (want != input) {
			t.Errorf("%s in %q: a single search disagrees with %q", fields[0], input, want)
		}
	}
}
