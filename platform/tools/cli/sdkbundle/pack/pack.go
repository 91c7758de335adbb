// Package pack chooses the files of each SDK that a project needs, and makes
// archives of them. It must not know where archives are kept.
package pack

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Languages are those that `weir init` knows.
var Languages = []string{"go", "c", "python", "typescript", "rust", "java"}

// epoch is the time of every file, so that equal files make equal archives.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// Directory returns the path of a language's files below the directory sdk.
func Directory(lang string) string {
	if lang == "python" {
		return "python/src" // the package without its build files
	}
	return lang
}

// Files reads a language's SDK from a checkout, by slash-separated path.
func Files(root, lang string) (map[string][]byte, error) {
	return Select(os.DirFS(filepath.Join(root, "sdk", Directory(lang))), os.DirFS(root), lang)
}

// Select reads the files that a project requires from the directory of an SDK, and the file LICENSE from licensed.
func Select(sdk, licensed fs.FS, lang string) (map[string][]byte, error) {
	files := map[string][]byte{}
	err := fs.WalkDir(sdk, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case d.IsDir() && leftOut[lang+"/"+name]:
			return fs.SkipDir
		case !d.IsDir() && wanted(lang, name):
			files[name], err = fs.ReadFile(sdk, name)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read the SDK for %s: %w", lang, err)
	}
	if files["LICENSE"], err = fs.ReadFile(licensed, "LICENSE"); err != nil {
		return nil, fmt.Errorf("read license: %w", err)
	}
	return files, nil
}

// leftOut are folders for those who work on the SDK itself.
var leftOut = map[string]bool{
	"go/internal/benchguest":   true,
	"go/internal/commandguest": true,
	"go/internal/ruleguest":    true,
	"go/internal/slowguest":    true,
	"go/internal/windowguest":  true,
	"python/weir_ibis":         true,
	"c/bench":                  true,
	"c/test":                   true,
	"typescript/base":          true,
	"typescript/bench":         true,
	"typescript/test":          true,
	"typescript/node_modules":  true,
	"rust/bench":               true,
	"rust/target":              true,
	"rust/src/testing/tests":   true,
	"rust/tests":               true,
	"java/src/test":            true,
	"java/target":              true,
}

func wanted(lang, rel string) bool {
	if strings.HasSuffix(rel, "_test.go") || strings.Contains(rel, "testdata/") {
		return false
	}
	switch path.Ext(rel) {
	case ".go", ".mod":
		return lang == "go"
	case ".h", ".sh":
		return lang == "c"
	case ".py", ".typed":
		return lang == "python"
	case ".js", ".ts":
		return lang == "typescript" && rel != "src/sandbox.js" // which only the interpreter has
	case ".rs", ".toml":
		return lang == "rust"
	case ".java", ".xml":
		return lang == "java"
	}
	if strings.Contains(rel, "META-INF/services/") {
		return lang == "java"
	}
	if rel == "package.json" {
		return lang == "typescript"
	}
	return rel == "README.md"
}

// Zip makes an archive.
func Zip(files map[string][]byte) ([]byte, error) {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	w.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.BestCompression) })
	for _, name := range slices.Sorted(maps.Keys(files)) {
		h := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: epoch}
		f, err := w.CreateHeader(h)
		if err != nil {
			return nil, err
		}
		if _, err := f.Write(files[name]); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return out.Bytes(), nil
}
