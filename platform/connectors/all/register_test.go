package all

import (
	"testing"

	"github.com/weirstream/weir/platform/record/connector"
)

func TestCustomOptionsWithoutARoleKeepTheirBehavior(t *testing.T) {
	spec := connector.Spec{Fields: []connector.Field{{Name: "table"}, {Name: "start"}, {Name: "url"}, {Name: "own"}, {Name: "path", Role: connector.RoleAccess}}}
	c := withDefaultRoles(connector.Connector{Source: &connector.SourceKind{Spec: spec}, Sink: &connector.SinkKind{Spec: spec}})
	for i, want := range [][2]connector.Role{
		{connector.RoleLocation, connector.RoleLocation}, {connector.RoleSelection, connector.RoleTuning}, {connector.RoleTuning, connector.RoleAddress},
		{connector.RoleTuning, connector.RoleTuning}, {connector.RoleAccess, connector.RoleAccess},
	} {
		if got := [2]connector.Role{c.Source.Spec.Fields[i].Role, c.Sink.Spec.Fields[i].Role}; got != want {
			t.Errorf("option %s has the roles %v in a source and a sink, want %v", spec.Fields[i].Name, got, want)
		}
	}
}
