package metamorphic

import (
	"maps"
	"slices"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/changelog/mirrorkeys"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/registry"
	"github.com/weirstream/weir/platform/engine/operator/support/aggfunc"
	"github.com/weirstream/weir/platform/proof/metamorphic/model"
	"github.com/weirstream/weir/platform/proof/metamorphic/scenario"
	"github.com/weirstream/weir/platform/record/expr"
)

// notOnAWorker lists the registry entries that the cases for a worker do not use, with the reasons.
var notOnAWorker = map[string]string{
	mirrorkeys.Kind: "it requires a database; see package mirrortargets",
	view.MirrorKind: "it requires two pipelines, which the cases for a server have",
	view.IndexKind:  "only queries on a server read it; see TestIndexesDoNotChangeResults",
}

// queryFeatures returns the scalar functions, the aggregate functions and the types. They are known before a case runs.
func queryFeatures() []string {
	features := slices.Collect(maps.Keys(aggfunc.Functions))
	for _, f := range expr.Functions() {
		features = append(features, f.Name)
	}
	for _, kind := range model.Kinds {
		features = append(features, string(kind))
	}
	return features
}

// checkCoverage fails if an operator, a function or a type was never used, or if too many results are empty.
func checkCoverage(t *testing.T, reached map[string]int) {
	for _, feature := range slices.Concat(registry.Kinds(registry.SQL), []string{hashagg.LocalKind, udf.CalcKind}, queryFeatures()) {
		if reached[feature] == 0 && notOnAWorker[feature] == "" {
			t.Errorf("no case uses %s; extend package scenario", feature)
		}
	}
	if empty, all := reached["empty result"], reached["result"]; empty*5 >= all {
		t.Errorf("%d of %d results are empty, want fewer than a fifth", empty, all)
	}
}

// runMissingFunctions runs further cases that use the functions and types that the search has missed. Any change to the
// generator changes which cases use them.
func runMissingFunctions(t *testing.T, reached map[string]int) {
	const maxSeeds = 3000
	missing := map[string]bool{}
	for _, feature := range queryFeatures() {
		if reached[feature] == 0 {
			missing[feature] = true
		}
	}
	for seed := uint64(0); len(missing) > 0 && seed < maxSeeds; seed++ {
		c, wanted := scenario.Generate(seed, scenario.Worker, functions()), false
		if describe(c, func(feature string) { wanted = wanted || missing[feature] }); !wanted {
			continue
		}
		if f := runOnWorker(t, c, func(string) {}); f == nil {
			describe(c, func(feature string) {
				reached[feature]++
				delete(missing, feature)
			})
		} else if f != unsupported {
			report(t, scenario.Worker, c, f, runOnWorker)
			return
		}
	}
}
