package lineage

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/registry"
)

// releasedRoles lists the fields with each role, by their stored names. Operator IDs depend on them, so only add new fields.
var releasedRoles = map[role]string{
	tuning: "aggfunc.overflow aggfunc.quick calc.guard changelognormalize.forward_unchanged changelognormalize.log " +
		"equijoin.awaits_idle equijoin.joins_table equijoin.stamps_rows equijoin.ttl_ms " +
		"expr.assigns expr.guarded expr.guards_job groupagg.per_row groupagg.ttl_ms lookupjoin.cache_ms lookupjoin.cache_rows lookupjoin.options lookupjoin.ttl_ms mirrorkeys.delete_dropped over.ttl_ms predict.options predict.reject_truncated rank.forwards_deletes rank.ttl_ms " +
		"sink.options sink.signed_zeros temporal.ttl_ms temporalfilter.outlasts_input tierank.ttl_ms udf.discard_failed udf.options udf.retention_ms udf.signals udf.workflows unnest.discard view.indexes view.native_types view.ttl_ms",
	implied: "over.changes",
	code:    "aggfunc.added aggfunc.module predict.model_parameters predict.system_prompt udf.module",
	column: "aggfunc.column aggfunc.filter assigner.time customwindow.time equijoin.closes equijoin.times groupagg.closes " +
		"lookupjoin.key match.column match.time ordering.column over.closes over.column over.default over.time predict.column " +
		"project.column rank.closes repeat.times rowkind.column rowkind.key sessionagg.time sink.key temporal.times windowagg.time",
	collection: "unnest.column",
	result: "aggfunc.as assigner.as externalsort.number lookupjoin.as match.name over.as predict.as project.as rank.number " +
		"rowkind.as sessionagg.as temporalfilter.as tierank.number unnest.as unnest.number windowagg.as",
	rightKey:     "boundedtable.right_key equijoin.right_key hashjoin.right_key temporal.right_key",
	keyPositions: "equijoin.nulls_match hashjoin.nulls_match",
	prefix:       "equijoin.right_prefix",
	identity:     "udf.broadcast udf.function",
	literal:      "lookupjoin.precisions",
}

func TestFieldsKeepTheirRoles(t *testing.T) {
	found, seen := map[role][]string{}, map[reflect.Type]bool{}
	var visit func(typ reflect.Type)
	visit = func(typ reflect.Type) {
		for typ != nil && slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}, typ.Kind()) {
			typ = typ.Elem()
		}
		if typ == nil || typ.Kind() != reflect.Struct || seen[typ] {
			return
		}
		seen[typ] = true
		for f := range typ.Fields() {
			if r := role(f.Tag.Get("lineage")); r != "" {
				pkg, _, _ := strings.Cut(typ.String(), ".")
				name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
				found[r] = append(found[r], pkg+"."+name)
			}
			visit(f.Type)
		}
	}
	for _, kind := range registry.Kinds(registry.Internal, registry.PipelineFile, registry.SQL) {
		visit(registry.Of(kind).Config)
	}
	for _, r := range slices.Concat(slices.Collect(maps.Keys(found)), slices.Collect(maps.Keys(releasedRoles))) {
		if got := strings.Join(slices.Compact(slices.Sorted(slices.Values(found[r]))), " "); got != releasedRoles[r] {
			t.Fatalf("role %s:\ngot  %s\nwant %s", r, got, releasedRoles[r])
		}
	}
}

func TestANewFieldCountsUnlessItIsDeclaredNotTo(t *testing.T) {
	type config struct {
		Limit   int    `json:"limit"`
		Options string `json:"options,omitempty"`
		Batch   int    `json:"batch" lineage:"tuning"`
		Script  string `json:"script" lineage:"code"`
	}
	of := func(c config, purpose Purpose) string {
		return Fingerprint((&scope{purpose: purpose}).canonical(reflect.ValueOf(c), ""))
	}
	for c, want := range map[config][2]bool{{Limit: 1}: {true, true}, {Options: "a"}: {true, true}, {Batch: 1}: {}, {Script: "a"}: {false, true}} {
		if got := [2]bool{of(c, OfState) != of(config{}, OfState), of(c, OfResults) != of(config{}, OfResults)}; got != want {
			t.Errorf("%+v changes the state and the results: got %v, want %v", c, got, want)
		}
	}
	if got, _ := Retuned(config{1, "a", 1, "a"}, config{2, "b", 2, "b"}); got != (config{1, "a", 2, "b"}) {
		t.Errorf("retuned to %+v", got)
	}
}
