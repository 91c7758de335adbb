package frontend

import (
	"strings"

	"github.com/weirstream/weir/platform/base/auth/secrets"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Resources returns the topics, secrets and modules that the statement of a persistent definition names.
func (s *Script) Resources() (objects []catalog.Object) {
	for _, statement := range s.SQL.Statements {
		if t, ok := statement.(*syntax.CreateTable); ok && sqlfile.TopicOf(t) != "" {
			objects = append(objects, catalog.ObjectOf(catalog.ObjectTopic, sqlfile.TopicOf(t)))
		}
	}
	for _, name := range secrets.Names(s.SQL.Text) {
		objects = append(objects, catalog.ObjectOf(catalog.ObjectSecret, name))
	}
	if name, _ := s.Module(); name != "" {
		objects = append(objects, catalog.ObjectOf(catalog.ObjectModule, name))
	}
	return objects
}

// Module returns the module of a persistent function or model, or an empty name. The version is empty if it uses the latest one.
func (s *Script) Module() (name, version string) {
	for _, statement := range s.SQL.Statements {
		name, version, _ = strings.Cut(planner.ModuleName(moduleOf(statement)), "@")
	}
	return name, version
}
