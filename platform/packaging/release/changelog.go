package main

import (
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
)

const upgradeNotes = "docs/operate/upgrade-notes.md"

// relativeLink matches a Markdown link to another file, without its fragment.
var relativeLink = regexp.MustCompile(`\]\([^:#)\s]+[#)]`)

// writeChanges writes the release's changelog, which is the upgrade notes of the manual.
func writeChanges(w io.Writer, root, commit string) error {
	notes, err := os.ReadFile(filepath.Join(root, upgradeNotes))
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, absoluteLinks(string(notes), commit))
	return err
}

// absoluteLinks points the links of the upgrade notes to a commit in the repository, because releases omit the manual.
func absoluteLinks(notes, commit string) string {
	return relativeLink.ReplaceAllStringFunc(notes, func(link string) string {
		return "](https://github.com/weirstream/weir/blob/" + path.Join(commit, path.Dir(upgradeNotes), link[len("]("):])
	})
}
