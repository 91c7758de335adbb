package frontend

import (
	"encoding/json"

	"github.com/weirstream/weir/platform/plan/pipelinespec"
	"github.com/weirstream/weir/platform/plan/sql/syntax"
	"github.com/weirstream/weir/platform/plan/sqlfile"
	"github.com/weirstream/weir/platform/record/connector"
)

// Inferred adds the columns that a SQL script leaves to external systems, so that it can be planned without them.
func (s *Script) Inferred(describe sqlfile.Describer) (*Script, []pipelinespec.Problem) {
	return s.InferredAfter(nil, true, describe)
}

// InferredAfter is like Inferred for a script that continues the state of a stored script, which can be nil.
func (s *Script) InferredAfter(previous *Script, rebuilds bool, describe sqlfile.Describer) (*Script, []pipelinespec.Problem) {
	text, problems := sqlfile.InferAfter(s.SQL, statementsOf(previous), rebuilds, describe)
	if len(problems) > 0 {
		return nil, problems
	}
	return s.edited(text), nil
}

// Collated adds the collations of the declared columns of database tables to a SQL script. previous can be nil. See
// sqlfile.WithCollations.
func (s *Script) Collated(previous *Script, describe sqlfile.Describer) *Script {
	return s.edited(sqlfile.WithCollations(s.SQL, statementsOf(previous), describe))
}

// CollatedSources is Collated for a local run, which writes to no database.
func (s *Script) CollatedSources(describe sqlfile.Describer) *Script {
	return s.edited(sqlfile.WithSourceCollations(s.SQL, describe))
}

// MayInfer reports whether Inferred would contact an external system.
func (s *Script) MayInfer() (asks bool) {
	sqlfile.Infer(s.SQL, recordCall(&asks))
	return asks
}

// MayCollate reports whether Collated would contact a database.
func (s *Script) MayCollate() (asks bool) {
	sqlfile.WithCollations(s.SQL, nil, recordCall(&asks))
	return asks
}

// recordCall returns a Describer that only records that it was called.
func recordCall(called *bool) sqlfile.Describer {
	return func(string, json.RawMessage) (connector.Description, error) {
		*called = true
		return connector.Description{}, nil
	}
}

func statementsOf(s *Script) []syntax.Statement {
	if s == nil {
		return nil
	}
	return s.SQL.Statements
}
