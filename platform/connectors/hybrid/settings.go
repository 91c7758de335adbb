package hybrid

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/file"
	"github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/record/connector"
)

// findLive returns the source of the live connector, or nil.
func findLive(candidates []connector.Connector, name string) *connector.SourceKind {
	for i := range candidates {
		if c := &candidates[i]; c.Name == name || slices.Contains(c.Also, name) {
			return c.Source
		}
	}
	return nil
}

// normalize gives the options of the two sources the roles that their connectors declare.
func normalize(candidates []connector.Connector, s connector.Settings, columns *schema.Schema) {
	delegate(s, filesPrefix, file.Connector.Source.Spec, columns)
	s.SetRole(connector.RoleSelection, filesPrefix+"path") // the positions in the topic stay valid
	if live := findLive(candidates, cmp.Or(s.Text("live.connector"), topic.Name)); live != nil {
		delegate(s, livePrefix, live.Spec, columns)
	}
}

func delegate(s connector.Settings, prefix string, spec connector.Spec, columns *schema.Schema) {
	with := map[string]string{}
	for name, setting := range s {
		if option, ok := strings.CutPrefix(name, prefix); ok && name != "live.connector" {
			with[option] = setting.Value
			delete(s, name)
		}
	}
	for option, setting := range spec.Settings(spec.Options(with), columns) {
		s[prefix+option] = setting
	}
}
