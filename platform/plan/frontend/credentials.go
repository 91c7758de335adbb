package frontend

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
)

// Credential is an option of a pipeline that contains a literal credential.
type Credential struct {
	Option, Value string
	Pos           pipelinespec.Pos
}

// Credentials returns the literal credentials in a valid pipeline file or SQL script, by the rule of persistent tables.
// It includes unused definitions, because the whole text is stored.
func (s *Script) Credentials() (found []Credential) {
	if !s.isFile {
		for _, options := range s.SQL.OptionLists() {
			for _, o := range sqlfile.PlainSecrets(options) {
				found = append(found, Credential{o.Key, o.Value, sqlfile.Position(s.SQL.Text, o.Span)})
			}
		}
		return found
	}
	file, _ := s.Pipeline()
	for _, options := range optionLists(file) {
		for _, o := range sqlfile.PlainSecrets(options) {
			at := syntax.Span{From: strings.Index(s.unparsed, o.Value)}
			found = append(found, Credential{o.Key, o.Value, sqlfile.Position(s.unparsed, at)})
		}
	}
	return found
}

// optionLists returns the options of everything in a pipeline file that connects to another system.
func optionLists(file *pipelinespec.Pipeline) (lists [][]syntax.Option) {
	if file == nil {
		return nil
	}
	add := func(connector string, options any) {
		var tree map[string]any
		if b, err := json.Marshal(options); err == nil && json.Unmarshal(b, &tree) == nil {
			lists = append(lists, appendOptions([]syntax.Option{{Key: "connector", Value: connector}}, "", tree))
		}
	}
	for _, s := range file.Sources {
		add(s.Connector.Value, s.Options)
	}
	for _, s := range file.Sinks {
		add(s.Connector.Value, s.Options)
	}
	for _, e := range file.Endpoints {
		add("", e.Config)
	}
	if f := file.Functions; f != nil {
		for _, in := range f.Ingress {
			add(in.Connector.Value, in.Options)
		}
		for _, out := range f.Egress {
			add(out.Connector.Value, out.Options)
		}
		for _, r := range f.Remote {
			add("", map[string]string{"url": r.URL.Value})
		}
	}
	return lists
}

// appendOptions appends the strings of a JSON object under dotted names.
func appendOptions(options []syntax.Option, prefix string, tree map[string]any) []syntax.Option {
	for _, name := range slices.Sorted(maps.Keys(tree)) {
		switch v := tree[name].(type) {
		case string:
			options = append(options, syntax.Option{Key: prefix + name, Value: v})
		case map[string]any:
			options = appendOptions(options, prefix+name+".", v)
		}
	}
	return options
}
