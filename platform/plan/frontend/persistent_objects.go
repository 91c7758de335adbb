package frontend

import (
	"strings"

	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Objects returns the statement that creates a persistent function, model or catalog, or an empty string.
type Objects func(syntax.Object) string

// ObjectsOf returns the objects of a namespace.
func ObjectsOf(state *catalog.State, namespace string) Objects {
	return func(o syntax.Object) string {
		if t, ok := state.Definition(namespace, o.Kind, o.Name); ok {
			return t.Statement
		}
		return ""
	}
}

// declarations collects the persistent objects that a script uses.
type declarations struct {
	objects    Objects
	known      map[syntax.Object]bool
	statements []string
}

// add declares the objects that exist and that the script does not create.
func (d *declarations) add(mentioned []syntax.Object) {
	for _, o := range mentioned {
		if d.known[o] {
			continue
		}
		d.known[o] = true
		if rest, ok := strings.CutPrefix(d.objects(o), "CREATE "); ok {
			d.statements = append(d.statements, "DECLARE "+rest)
		}
	}
}

// suffix returns the text that declares the objects so far at the end of a script.
func (d *declarations) suffix() string { return "\n;" + strings.Join(d.statements, ";") }
