package file

import "testing"

func TestTemporaryNames(t *testing.T) {
	for name, want := range map[string]bool{"a.csv.PART": true, "a.csv.1a2B3c4D": true, "a.csv": false, "a.log.20260101": false} {
		if got := isTemporary(name); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}
