package local

import (
	"log/slog"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
)

// newOperator creates the operators that are the same in bounded runs and in tests.
func (p *project) newOperator(kind string, log *slog.Logger, stubs *responseStubs, residency udf.Residency) (operator.Operator, error) {
	return registry.New(kind, registry.Deps{Lookup: lookups(log), Functions: udf.Deps{Modules: p.modules, Endpoints: endpoints(stubs), Processes: endpoints(nil), Secret: secretFromEnvironment, Residency: residency}})
}
