package modulefile

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// omittedAsset lists files of the project that are not uploaded, in the format of dataAsset. The sandbox reports that
// they exist, and reading one fails.
const omittedAsset = sourcesFolder + "omitted"

const maxOmittedFiles = 1000

var (
	fileAccess = lazyregexp.New(`__file__|\b(?:open|pathlib|os\.path|listdir|scandir|glob|resources|pkgutil)\b`)
	// pathPart matches the text between quotes, slashes, wildcards and placeholders.
	pathPart = lazyregexp.New(`(?:["'/*}]|%s)([\pL\pN_. -]+)`)
)

// omitted returns the files that are not uploaded although the code mentions their name, extension or directory. Listing
// all files would change the module's version whenever an unrelated file is created.
func (p *project) omitted() map[string][]byte {
	mentioned, files := map[string]bool{}, map[string][]byte{}
	var readsFiles, listsModules bool
	for _, text := range p.texts {
		readsFiles = readsFiles || fileAccess.Match(text)
		listsModules = listsModules || bytes.Contains(text, []byte("iter_modules")) || bytes.Contains(text, []byte("walk_packages"))
		for _, m := range pathPart.FindAllSubmatch(text, -1) {
			mentioned[string(m[1])] = true
		}
	}
	if !readsFiles {
		return nil
	}
	_ = fs.WalkDir(os.DirFS(p.dir), ".", func(file string, d fs.DirEntry, err error) error { // skips what is unreadable
		switch _, uploaded := p.texts[file]; {
		case err != nil || uploaded || file == "." || strings.Contains(file, "\n"):
		case len(files) == maxOmittedFiles:
			return fs.SkipAll
		case d.IsDir():
			if hasNoSources(filepath.Join(p.dir, file)) {
				return fs.SkipDir
			}
		case listsModules && p.has(file), mentioned[path.Ext(file)],
			slices.ContainsFunc(strings.Split(file, "/"), func(part string) bool { return mentioned[part] }):
			files[file] = nil
		}
		return nil //nolint:nilerr // an unreadable file is not reported as omitted
	})
	return files
}
