// Package sdkbundle provides the SDKs from within the binary, so that weir init requires no network. The Go SDK is a committed
// archive, because a package cannot embed the files of another module.
package sdkbundle

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/tools/cli/sdkbundle/pack"
	"github.com/weirstream/weir/sdk"
)

//go:generate go run ./generate ../../../.. .

//go:embed go.zip
var archive []byte

// Files returns the files of a language's SDK and the license, by slash-separated path.
func Files(lang string) (map[string][]byte, error) {
	if !slices.Contains(pack.Languages, lang) {
		return nil, fmt.Errorf("no SDK for language %q; supported languages: %s", lang, strings.Join(pack.Languages, ", "))
	}
	packed, err := Go()
	if err != nil {
		return nil, err
	}
	tree := packed
	if lang != "go" {
		if tree, err = fs.Sub(sdk.Sources, pack.Directory(lang)); err != nil {
			return nil, err
		}
	}
	return pack.Select(tree, packed, lang)
}

// Go returns the files of the Go SDK and the license.
func Go() (fs.FS, error) {
	r, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		return nil, fmt.Errorf("cannot open the Go SDK: %w", err)
	}
	return r, nil
}
