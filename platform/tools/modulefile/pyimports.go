package modulefile

import (
	"bytes"
	"path"
	"strings"

	"github.com/weirstream/weir/platform/base/lazyregexp"
)

var (
	// importStatement matches the indentation or separator before a statement, and then either the module and the names of
	// "from ... import", or the modules of "import".
	importStatement = lazyregexp.New(`(?m)(^[ \t]*|[;:][ \t]*)(?:from[ \t]+([\pL\pN_.]+)[ \t]+import\b[ \t]*(\([^)]*|[^#;\r\n]*)|import[ \t]+([^#;\r\n]+))`)
	// literalImport matches a dynamic import of a fixed module.
	literalImport = lazyregexp.New(`\b(?:import_module|__import__)\(\s*["']([A-Za-z_][\w.]*)["']\s*[,)]`)
	dynamicImport = lazyregexp.New(`\b(?:import_module|__import__)\(`)
	// includeComment lists modules that a file imports dynamically.
	includeComment = lazyregexp.New(`(?m)#[ \t]*weir:[ \t]*include[ \t]+(.*)`)
	comment        = lazyregexp.New(`#.*`)
	continuation   = lazyregexp.New(`\\\r?\n`)
)

// importsOf returns the absolute names that a Python file can import as modules. Some may be attributes or occur in
// strings. Unless nested is true, it skips the statements inside of functions and conditions.
func importsOf(file string, text []byte, nested bool) (names []string) {
	text = continuation.ReplaceAll(bytes.TrimPrefix(text, []byte("\uFEFF")), []byte(" "))
	for _, m := range importStatement.FindAllStringSubmatch(string(text), -1) {
		if !nested && m[1] != "" {
			continue
		}
		names = append(names, listedNames(m[4])...)
		if m[2] != "" {
			for _, name := range append(listedNames(m[3]), "") {
				names = append(names, strings.Trim(absoluteName(file, m[2])+"."+name, "."))
			}
		}
	}
	for _, m := range literalImport.FindAllSubmatch(text, -1) {
		names = append(names, string(m[1]))
	}
	for _, m := range includeComment.FindAllSubmatch(text, -1) {
		names = append(names, listedNames(string(m[1]))...)
	}
	return names
}

// listedNames returns the names of a list such as "a.b as c, d".
func listedNames(list string) (names []string) {
	for item := range strings.SplitSeq(comment.ReplaceAllString(strings.TrimPrefix(list, "("), ""), ",") {
		if words := strings.Fields(item); len(words) > 0 {
			names = append(names, words[0])
		}
	}
	return names
}

// absoluteName resolves a relative module name in a file.
func absoluteName(file, name string) string {
	rest := strings.TrimLeft(name, ".")
	if rest == name {
		return name
	}
	for range len(name) - len(rest) {
		file = path.Dir(file)
	}
	return strings.Trim(strings.ReplaceAll(file, "/", ".")+"."+rest, ".")
}

// importsUnknownModules reports whether a file computes the name of a module that it imports.
func importsUnknownModules(text []byte) bool {
	return len(dynamicImport.FindAllIndex(text, -1)) > len(literalImport.FindAllIndex(text, -1))
}
