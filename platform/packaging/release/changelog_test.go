package main

import "testing"

func TestChangelogLinksToTheManualOfItsCommit(t *testing.T) {
	const base, unchanged = "https://github.com/weirstream/weir/blob/abc/docs/", " [c](#sql) [d](https://example.com/a#b)"
	got := absoluteLinks("[a](docs/operate/backup.md) [b](docs/sql/views.md#indexes)"+unchanged, "abc")
	if want := "[a](" + base + "operate/backup.md) [b](" + base + "sql/views.md#indexes)" + unchanged; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
