package frontend

import (
	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// QualifierProblems applies syntax.CheckQualifiers to a SQL script that is submitted to a namespace.
func QualifierProblems(text []byte, s *catalog.State, namespace string) []pipelinespec.Problem {
	err := syntax.CheckQualifiers(plain(text), sqlfile.NamespacesOf(s, namespace))
	if err == nil {
		return nil
	}
	return []pipelinespec.Problem{{Pos: sqlfile.Position(plain(text), err.Span), Message: err.Message, Hint: err.Hint}}
}
