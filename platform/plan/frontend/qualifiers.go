package frontend

import (
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// QualifierProblems applies syntax.Script.CheckQualifiers to a SQL script that is submitted to a namespace.
func (s *Script) QualifierProblems(state *catalog.State, namespace string) []pipelinespec.Problem {
	err := s.SQL.CheckQualifiers(sqlfile.NamespacesOf(state, namespace))
	if err == nil {
		return nil
	}
	return []pipelinespec.Problem{{Pos: sqlfile.Position(s.SQL.Text, err.Span), Message: err.Message, Hint: err.Hint}}
}
