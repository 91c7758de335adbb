package modulefile

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

// maxOptionalBytes bounds the code of all packages that are uploaded only because another package tries to import them.
const maxOptionalBytes = 4 << 20

// omittedSuffix follows the name of an installed package that is not uploaded. Importing that package fails with an error
// other than ImportError, so that it is not mistaken for a missing package.
const omittedSuffix = ".omitted"

var errOptionalLimit = errors.New("optional packages exceed their size limit")

// guardedCode matches a try block, the first statement under suppress, or the argument of find_spec.
var guardedCode = lazyregexp.New(`\btry:((?s:.*?))\n[ \t]*(?:except|finally)\b|\bsuppress\(.*\):(\s*.*)|\bfind_spec\(["'](\w+)`)

// optionalImports returns the top-level names of the modules that a file uses if they are installed.
func optionalImports(file string, text []byte) (names []string) {
	for _, m := range guardedCode.FindAllSubmatch(text, -1) {
		for _, module := range append(importsOf(file, slices.Concat(m[1], m[2]), true), string(m[3])) {
			if name, _, _ := strings.Cut(module, "."); name != "" {
				names = append(names, name)
			}
		}
	}
	return names
}

// takeOptional adds each optional package that fits together with its imports.
func (c *collector) takeOptional() {
	c.codeLimit = c.codeBytes + maxOptionalBytes
	for i := 0; i < len(c.optional); i++ { // the list grows
		name := c.optional[i]
		if c.seen[name] || slices.Index(c.optional, name) < i {
			continue
		}
		with := *c
		with.seen, with.texts, with.data = maps.Clone(c.seen), maps.Clone(c.texts), maps.Clone(c.data)
		if with.take([]string{name}) == nil {
			*c = with
		} else if !c.hasNativeCode(name) { // otherwise only the importer's fallback can run
			c.data[name+omittedSuffix] = nil
		}
	}
}

func (c *collector) hasNativeCode(name string) bool {
	return slices.ContainsFunc(c.folders(), func(folder string) bool {
		files, _ := filesOf(os.DirFS(folder), name)
		return slices.ContainsFunc(files, isNative)
	})
}
