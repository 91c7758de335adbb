package migrate

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/weirstream/weir/platform/base/lazyregexp"
	"github.com/weirstream/weir/platform/plan/frontend"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// Text rewrites a script or a pipeline file that an earlier release has stored. It replaces removed names and settings, and
// writes out the defaults that have changed.
func Text(text []byte) []byte {
	if frontend.IsSQL(text) {
		return []byte(rewriteScript(string(text)))
	}
	var root yaml.Node
	if yaml.Unmarshal(text, &root) != nil || !upgradeFile(&root) {
		return text
	}
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if e.Encode(&root) != nil {
		return text
	}
	return b.Bytes()
}

// TextOf returns the text of a revision, given its job graph.
func TextOf(g *jobgraph.Graph, text []byte) []byte {
	if IsFormer(g) {
		return Text(text)
	}
	return text
}

// Definition returns the statement of a table or another object that was written in the given catalog format.
func Definition(statement string, format int) string {
	if format == 0 {
		return rewriteScript(statement)
	}
	return statement
}

// edit replaces a part of a script.
type edit struct {
	syntax.Span
	text string
}

// tripleBar matches a former spelling of ||, and the strings, names and comments that can contain it.
var tripleBar = lazyregexp.New("(?s)'[^']*'|`[^`]*`|\"[^\"]*\"|\\$\\$.*?\\$\\$|(?:--|//)[^\n]*|/\\*.*?\\*/|\\|\\|\\|")

// rewriteScript keeps everything else, including comments.
func rewriteScript(script string) string {
	script = tripleBar.ReplaceAllStringFunc(script, func(match string) string {
		if match == "|||" {
			return "||"
		}
		return match
	})
	body := strings.TrimPrefix(script, "\xef\xbb\xbf")
	parsed := syntax.Parse(nil, body) // the compiler reports errors
	edits := slices.Concat(optionEdits(parsed), settingEdits(parsed))
	slices.SortFunc(edits, func(a, b edit) int { return cmp.Compare(a.From, b.From) })
	var b strings.Builder
	b.WriteString(script[:len(script)-len(body)])
	at := 0
	for _, e := range edits {
		b.WriteString(body[at:e.From] + e.text)
		at = e.To
	}
	return b.String() + body[at:]
}

func optionEdits(script *syntax.Script) (edits []edit) {
	kind := "" // a hint or an ALTER statement usually follows the definition of its table
	for _, list := range script.OptionLists() {
		option := func(name string) string {
			i := slices.IndexFunc(list, func(o syntax.Option) bool { return o.Key == name })
			if i < 0 {
				return ""
			}
			return list[i].Value
		}
		own := cmp.Or(option("connector"), option("type")) // of a table or a catalog
		if kind = cmp.Or(own, kind); keepsPreferredTLS(own, option) {
			end := list[len(list)-1].To
			edits = append(edits, edit{syntax.Span{From: end, To: end}, fmt.Sprintf(", '%s' = '%s'", tlsOption, preferredTLS)})
		}
		for _, o := range list {
			name := optionName(kind, o.Key)
			if isServerZone(o.Key) {
				name = "server-time-zone"
			}
			if name != o.Key {
				edits = append(edits, edit{o.Span, strings.Replace(script.Text[o.From:o.To], o.Key, name, 1)})
			}
		}
	}
	return edits
}

func settingEdits(parsed *syntax.Script) (edits []edit) {
	script := parsed.Text
	for _, s := range parsed.Statements {
		if set, ok := s.(*syntax.Set); ok && set.Option.Key == "pipeline.plan-version" {
			span := set.At()
			if rest, ends := strings.CutPrefix(strings.TrimLeft(script[span.To:], " \t"), ";"); ends {
				span.To = len(script) - len(rest)
			}
			if rest := strings.TrimLeft(script[span.To:], " \t\r"); strings.HasPrefix(rest, "\n") && (span.From == 0 || script[span.From-1] == '\n') {
				span.To = len(script) - len(rest) + 1
			}
			edits = append(edits, edit{Span: span})
		}
	}
	return edits
}

// upgradeFile changes the nodes of a pipeline file, and reports whether any had to change.
func upgradeFile(n *yaml.Node) (changed bool) {
	rename := func(key *yaml.Node, name string) { changed, key.Value = changed || key.Value != name, name }
	if options := fieldOf(n, "options"); options.Kind == yaml.MappingNode {
		kind, kept := fieldOf(n, "connector").Value, options.Content[:0]
		for pair := range slices.Chunk(options.Content, 2) {
			if rename(pair[0], optionName(kind, pair[0].Value)); isServerZone(pair[0].Value) && kind == "mysql-cdc" {
				changed = true
			} else {
				kept = append(kept, pair...)
			}
		}
		if options.Content = kept; keepsPreferredTLS(kind, func(name string) string { return fieldOf(options, name).Value }) {
			options.Content = append(kept, &yaml.Node{Kind: yaml.ScalarNode, Value: tlsOption}, &yaml.Node{Kind: yaml.ScalarNode, Value: preferredTLS})
			changed = true
		}
	}
	config := fieldOf(n, "config")
	if fieldOf(n, "kind").Value == "top" {
		for pair := range slices.Chunk(config.Content, 2) {
			if pair[0].Value == "place" {
				rename(pair[0], "rank_column")
			}
		}
	}
	for _, child := range n.Content {
		if child != config || fieldOf(n, "kind").Value != "" { // the config of a function is the user's own
			changed = upgradeFile(child) || changed
		}
	}
	return changed
}

// fieldOf returns the value of a field of a mapping, or an empty node.
func fieldOf(n *yaml.Node, name string) *yaml.Node {
	for pair := range slices.Chunk(n.Content, 2) {
		if n.Kind == yaml.MappingNode && pair[0].Value == name {
			return cmp.Or(pair[1].Alias, pair[1])
		}
	}
	return &yaml.Node{}
}
