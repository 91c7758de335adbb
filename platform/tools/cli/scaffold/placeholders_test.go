package scaffold

import (
	"regexp"
	"testing"
)

func TestAllPlaceholdersAreReplaced(t *testing.T) {
	placeholder := regexp.MustCompile(`\{\{(\.[A-Z]|if |end).*`)
	for _, kind := range Templates {
		for _, language := range Languages {
			files, err := Files(kind, language, Project{Name: "p"})
			if err != nil && kind == Templates[0] { // some languages lack the other templates
				t.Error(err)
			}
			for _, f := range files {
				if left := placeholder.Find(f.Data); left != nil {
					t.Errorf("%s, %s: %s contains %s", kind, language, f.Path, left)
				}
			}
		}
	}
}
