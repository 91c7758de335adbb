package main

import (
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
)

const changelog = "CHANGELOG.md"

// versionHeading matches the heading of a version in the changelog.
var versionHeading = regexp.MustCompile(`(?m)^## (\d+\.\d+)$`)

// relativeLink matches a Markdown link to another file, without its fragment.
var relativeLink = regexp.MustCompile(`\]\([^:#)\s]+[#)]`)

// writeChanges writes the release's changelog.
func writeChanges(w io.Writer, root, commit string) error {
	notes, err := os.ReadFile(filepath.Join(root, changelog))
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, absoluteLinks(string(notes), commit))
	return err
}

// absoluteLinks points the links of the changelog to a commit in the repository, because releases omit the manual.
func absoluteLinks(notes, commit string) string {
	return relativeLink.ReplaceAllStringFunc(notes, func(link string) string {
		return "](https://github.com/weirstream/weir/blob/" + path.Join(commit, link[len("]("):])
	})
}

// newestVersion returns the first version in the changelog, in the form of a tag.
func newestVersion(root string) (string, error) {
	text, err := os.ReadFile(filepath.Join(root, changelog))
	if err != nil {
		return "", err
	}
	m := versionHeading.FindSubmatch(text)
	if m == nil {
		return "", errors.New("the repository has no version tag, and " + changelog + " has no heading such as ## 1.2")
	}
	return "v" + string(m[1]) + ".0", nil
}
