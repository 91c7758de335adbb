package textfile

import (
	"slices"
	"strings"
	"testing"
)

func TestAnInvalidObjectIsOneRecord(t *testing.T) {
	const items = "  \"items\": [\n    {\"id\": 201},\n    {\n      \"id\": 202\n    }\n  ]\n}"
	for _, invalid := range []string{
		"{\n  \"v\": NaN,\n" + items,
		"{\n  \"v\": \"C:\\data\",\n" + items,
		"{\n  \"v\": \"5\" disk\",\n" + items,
		"{\n  \"v\": \"two\nlines\",\n" + items,
		"{\n" + strings.Replace(items, "201", `"5" disk"`, 1),
		"{\n" + strings.Replace(items, "},", "}", 1),
		strings.ReplaceAll("{\n\"v\": NaN,\n"+items, " ", ""),
		"{\n  \"truncated\": [\"a",
		"{\n  \"truncated\": 1",
	} {
		for _, text := range []string{"[\n" + invalid + ",\n{\"id\":3}\n]", invalid + "\n{\"id\":3}\n"} {
			for _, size := range []int{1, 1 << 10} {
				got, _ := readAll(t, open(t, &pieces{text: text, size: size}, Options{Format: "json"}))
				got[0] = strings.TrimRight(got[0], ",\n")
				if want := []string{"1:" + invalid, `2:{"id":3}`}; !slices.Equal(got, want) {
					t.Errorf("%q in pieces of %d: got %q, want %q", text, size, got, want)
				}
			}
		}
	}
}
