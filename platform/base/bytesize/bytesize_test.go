package bytesize

import "testing"

func TestParse(t *testing.T) {
	for text, want := range map[string]int64{
		"0": 0, "4096": 4096, "64KiB": 65536, " 8 mb ": 8388608, "1.5k": 1536, "2TiB": 2199023255552, "9223372036854775807": 9223372036854775807,
	} {
		if got, ok := Parse(text); got != want || !ok {
			t.Errorf("%q is %d (%t), want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "MiB", "-1", "1e3", "1..5k", "1 kilo", "9999999TiB", "9223372036854775808"} {
		if got, ok := Parse(text); ok {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("1.5 GiB")
	f.Add("8796093022207m")
	f.Fuzz(func(t *testing.T, text string) {
		if n, ok := Parse(text); ok && n < 0 {
			t.Errorf("%q is accepted as %d", text, n)
		}
	})
}
