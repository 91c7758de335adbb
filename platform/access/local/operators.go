package local

import (
	"fmt"
	"log/slog"

	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/all"
	"github.com/weirstream/weir/platform/engine/operator/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/udf"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
)

// newOperator creates the operators that are the same in bounded runs and in tests.
func (p *project) newOperator(kind string, log *slog.Logger) (operator.Operator, error) {
	deps := udf.Deps{Modules: p.modules}
	switch kind {
	case lookupjoin.Kind:
		return lookupjoin.New(lookups(log)), nil
	case udf.Kind:
		return udf.New(deps), nil
	case udf.CalcKind:
		return udf.NewCalc(deps), nil
	case groupagg.Kind:
		return groupagg.With(udf.NewFolders(deps)), nil
	case sessionagg.Kind:
		return sessionagg.With(udf.NewFolders(deps)), nil
	}
	if op, ok := all.New(kind); ok {
		return op, nil
	}
	return nil, fmt.Errorf("operator kind %q is not supported without a server", kind)
}
