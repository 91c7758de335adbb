package registry

import (
	"reflect"

	"github.com/weirstream/weir/platform/base/trace"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/fileaggregate"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/groupagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/hashagg"
	"github.com/weirstream/weir/platform/engine/operator/aggregation/over"
	"github.com/weirstream/weir/platform/engine/operator/changelog/changelognormalize"
	"github.com/weirstream/weir/platform/engine/operator/changelog/difference"
	"github.com/weirstream/weir/platform/engine/operator/changelog/mirrorkeys"
	"github.com/weirstream/weir/platform/engine/operator/changelog/retractioncheck"
	"github.com/weirstream/weir/platform/engine/operator/changelog/temporalfilter"
	"github.com/weirstream/weir/platform/engine/operator/changelog/view"
	"github.com/weirstream/weir/platform/engine/operator/function/predict"
	"github.com/weirstream/weir/platform/engine/operator/function/udf"
	"github.com/weirstream/weir/platform/engine/operator/join/boundedtable"
	"github.com/weirstream/weir/platform/engine/operator/join/equijoin"
	"github.com/weirstream/weir/platform/engine/operator/join/filejoin"
	"github.com/weirstream/weir/platform/engine/operator/join/hashjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/lookupjoin"
	"github.com/weirstream/weir/platform/engine/operator/join/temporal"
	"github.com/weirstream/weir/platform/engine/operator/match"
	"github.com/weirstream/weir/platform/engine/operator/ranking/externalsort"
	"github.com/weirstream/weir/platform/engine/operator/ranking/rank"
	"github.com/weirstream/weir/platform/engine/operator/ranking/tierank"
	"github.com/weirstream/weir/platform/engine/operator/recursive"
	"github.com/weirstream/weir/platform/engine/operator/sink"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/engine/operator/statefun/dispatch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/egressrows"
	"github.com/weirstream/weir/platform/engine/operator/statefun/fetch"
	"github.com/weirstream/weir/platform/engine/operator/statefun/ingress"
	"github.com/weirstream/weir/platform/engine/operator/statefun/outbox"
	"github.com/weirstream/weir/platform/engine/operator/statefun/parked"
	"github.com/weirstream/weir/platform/engine/operator/statefun/remote"
	"github.com/weirstream/weir/platform/engine/operator/support/native"
	"github.com/weirstream/weir/platform/engine/operator/transform/calc"
	"github.com/weirstream/weir/platform/engine/operator/transform/project"
	"github.com/weirstream/weir/platform/engine/operator/transform/repeat"
	"github.com/weirstream/weir/platform/engine/operator/transform/rowkind"
	"github.com/weirstream/weir/platform/engine/operator/transform/union"
	"github.com/weirstream/weir/platform/engine/operator/transform/unnest"
	"github.com/weirstream/weir/platform/engine/operator/window/assigner"
	"github.com/weirstream/weir/platform/engine/operator/window/customwindow"
	"github.com/weirstream/weir/platform/engine/operator/window/sessionagg"
	"github.com/weirstream/weir/platform/engine/operator/window/watermarklimit"
	"github.com/weirstream/weir/platform/engine/operator/window/windowagg"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// descriptors lists every operator kind.
//
// A SQL operator's ID depends on its inputs, so an edit renames everything downstream of it. Stateless operators
// therefore allow a different name in a hot swap.
var descriptors = []Descriptor{
	{
		Kind: source.Kind, Description: "Reads records from a connector and generates watermarks", Lineage: Root,
		facts:  deterministic,
		New:    func(d Deps) operator.Operator { return source.New(d.Source) },
		Config: reflect.TypeFor[source.Config](),
	},
	{
		Kind: sink.Kind, Description: "Writes records to a connector",
		facts:  deterministic,
		New:    func(d Deps) operator.Operator { return sink.New(d.Sink) },
		Config: reflect.TypeFor[sink.Config](), Span: trace.Producer,
	},
	{
		Kind: udf.Kind, Description: "Calls a Wasm function", Lineage: Function, Paged: true,
		ExpandsRows: true,
		facts:       derived(udfFacts), UserState: true, awaits: udf.Awaits,
		HotSwap: jobgraph.Config,
		New:     func(d Deps) operator.Operator { return udf.New(d.Functions) },
		Config:  reflect.TypeFor[udf.Config](), label: template("function {function}{by}"), Span: trace.Internal, KeepsLateRows: true,
	},
	{
		Kind: udf.CalcKind, Description: "Filters rows and computes columns with scalar UDFs", Lineage: Projected,
		RejectsByValue: true,
		facts:          derived(calcFacts),
		HotSwap:        jobgraph.Config | jobgraph.Name,
		New:            func(d Deps) operator.Operator { return udf.NewCalc(d.Functions) },
		Config:         reflect.TypeFor[udf.CalcConfig](), label: calcLabel, Span: trace.Internal,
	},
	{
		Kind: customwindow.Kind, Description: "Buffers the rows of windows for a window function, and calls their trigger", Final: anyInput, EventTime: true, Paged: true,
		CombinesRows: true,
		facts:        fixed(Facts{Nondeterminism: []string{LateRows}, TimedByRows: true, Timers: true}),
		New:          func(d Deps) operator.Operator { return customwindow.New(d.Functions) },
		Config:       reflect.TypeFor[customwindow.Config](), bound: configured(customWindowBound),
	},
	{
		Kind: difference.Kind, Description: "Compares two results, and emits the changes that turn one into the other", Lineage: Unchanged,
		facts:  fixed(Facts{KeyOrigin: sameColumns, TransientState: true, ignoresWatermark: true}),
		New:    plain(difference.New),
		Config: reflect.TypeFor[difference.Config](), ImplicitStates: difference.ImplicitStates,
	},
	{
		Kind: watermarklimit.Kind, Description: "Limits the watermark to that of another pipeline",
		New:    plain(watermarklimit.New),
		Config: reflect.TypeFor[watermarklimit.Config](),
	},

	{
		Kind: project.Kind, Description: "Selects and casts columns, and filters rows", Lineage: Projected,
		facts:  derived(projectFacts),
		Origin: PipelineFile, Plan: native.Typed(project.Plan), New: plain(project.New),
		Config: reflect.TypeFor[project.Config](),
	},
	{
		Kind: fileaggregate.Kind, Description: "Aggregates rows by key", Paged: true,
		CombinesRows: true,
		facts:        deterministic,
		Origin:       PipelineFile, Plan: native.Typed(fileaggregate.Plan),
		Config: reflect.TypeFor[fileaggregate.Config](),
	},
	{
		Kind: filejoin.Kind, Description: "Joins two inputs by key", EventTime: true, Paged: true,
		CombinesRows: true,
		facts:        deterministic,
		Origin:       PipelineFile, Plan: native.Typed(filejoin.Plan),
		Config: reflect.TypeFor[filejoin.Config](),
	},

	{
		Kind: calc.Kind, Description: "Filters rows and computes columns", Lineage: Projected,
		RejectsByValue: true,
		facts:          derived(calcFacts),
		Origin:         SQL, Plan: native.Typed(calc.Plan), New: plain(calc.New), HotSwap: jobgraph.Config | jobgraph.Name,
		Config: reflect.TypeFor[calc.Config](), label: calcLabel,
	},
	{
		Kind: union.Kind, Description: "Merges its inputs (UNION ALL)", Lineage: United,
		facts:  fixed(Facts{KeyOrigin: sameColumns, MergesInputs: true}),
		Origin: SQL, Plan: native.Typed(union.Plan), New: plain(union.New), HotSwap: jobgraph.Name,
		label: template("UNION ALL"),
	},
	{
		Kind: unnest.Kind, Description: "Emits one row per element of a collection",
		ExpandsRows: true, RejectsByValue: true,
		facts:  derived(unnestFacts),
		Origin: SQL, Plan: native.Typed(unnest.Plan), New: plain(unnest.New), HotSwap: jobgraph.Name,
		Config: reflect.TypeFor[unnest.Config](), label: template("UNNEST"),
	},
	{
		Kind: repeat.Kind, Description: "Repeats each row, for INTERSECT ALL and EXCEPT ALL",
		ExpandsRows: true,
		facts:       deterministic,
		Origin:      SQL, Plan: native.Typed(repeat.Plan), New: plain(repeat.New), HotSwap: jobgraph.Name,
		Config: reflect.TypeFor[repeat.Config](), label: template("row repetition"),
	},
	{
		Kind: rowkind.Kind, Description: "Converts between a changelog and rows with an operation code",
		facts:  derived(rowKindFacts),
		Origin: SQL, Plan: native.Typed(rowkind.Plan), New: plain(rowkind.New), HotSwap: jobgraph.Name,
		Config: reflect.TypeFor[rowkind.Config](), label: template("changelog conversion"),
	},
	{
		Kind: changelognormalize.Kind, Description: "Stores the latest row per key, to turn upserts into retractions", ReplacesByKey: true,
		facts:  fixed(Facts{StoresTable: true}),
		Origin: SQL, Plan: native.Typed(changelognormalize.Plan), New: func(d Deps) operator.Operator { return changelognormalize.With(d.Tables) },
		Config: reflect.TypeFor[changelognormalize.Config](), label: template("latest row{by}"), ImplicitStates: changelognormalize.ImplicitStates,
	},
	{
		Kind: retractioncheck.Kind, Description: "Removes the retractions of rows that a changelog has not inserted", Lineage: Unchanged,
		RejectsByValue: true,
		facts:          fixed(Facts{KeyOrigin: sameColumns, ignoresWatermark: true}),
		Origin:         SQL, Plan: native.Typed(retractioncheck.Plan), New: plain(retractioncheck.New),
		Config: reflect.TypeFor[retractioncheck.Config](), label: template("retraction check"), bound: always(ByInput),
	},
	{
		Kind: mirrorkeys.Kind, Description: "Stores the keys of a mirror's tables, to turn resyncs and truncations into deletes", Paged: true,
		facts:  fixed(Facts{StoresTable: true}),
		Origin: SQL, Plan: native.Typed(mirrorkeys.Plan), New: plain(mirrorkeys.New),
		Config: reflect.TypeFor[mirrorkeys.Config](), label: template("keys of mirrored tables"), bound: always(ByInput),
	},
	{
		Kind: groupagg.Kind, Description: "Group aggregation", Final: ifWindowedOrBatch, Paged: true,
		CombinesRows: true, RejectsByValue: true,
		facts:  derived(groupFacts),
		Origin: SQL, Plan: native.Typed(groupagg.Plan),
		New:    func(d Deps) operator.Operator { return groupagg.With(udf.NewFolders(d.Functions)) },
		Config: reflect.TypeFor[groupagg.Config](),
		label:  template("aggregation{by}{calls}"), bound: configured(groupBound),
	},
	{
		Kind: hashagg.LocalKind, Description: "Local phase of a streaming aggregation, before the shuffle",
		New:    plain(hashagg.NewLocal),
		Config: reflect.TypeFor[hashagg.PartialConfig](),
	},
	{
		Kind: hashagg.PartialKind, Description: "Partial aggregation of bounded input before the shuffle",
		facts:  derived(partialAggregationFacts),
		Origin: SQL, Plan: native.Typed(hashagg.PlanPartial), New: plain(hashagg.NewPartial),
		Config: reflect.TypeFor[hashagg.PartialConfig](),
	},
	{
		Kind: hashagg.Kind, Description: "Hash aggregation of bounded input", Final: anyInput,
		facts:  derived(hashAggregationFacts),
		Origin: SQL, Plan: native.Typed(hashagg.Plan), New: plain(hashagg.New),
		Config: reflect.TypeFor[groupagg.Config](),
		label:  template("aggregation{by}{calls}"), bound: configured(groupBound),
	},
	{
		Kind: recursive.Kind, Description: "Repeats the recursive term of WITH RECURSIVE until it adds no rows", Final: anyInput,
		Origin: SQL, Plan: native.Typed(recursive.Plan), New: plain(recursive.New),
		Config: reflect.TypeFor[recursive.Config](), label: template("recursive query"),
	},
	{
		Kind: assigner.Kind, Description: "Assigns rows to tumbling, hopping or cumulative windows", EventTime: true,
		ExpandsRows: true, RejectsByValue: true,
		facts:  derived(assignerFacts),
		Origin: SQL, Plan: native.Typed(assigner.Plan), New: plain(assigner.New), HotSwap: jobgraph.Name,
		Config: reflect.TypeFor[assigner.Config](), label: template("window assignment"),
	},
	{
		Kind: windowagg.Kind, Description: "Window aggregation", Final: anyInput, EventTime: true, Paged: true,
		CombinesRows: true,
		facts:        derived(windowFacts),
		Origin:       SQL, Plan: native.Typed(windowagg.Plan), New: plain(windowagg.New),
		Config: reflect.TypeFor[windowagg.Config](),
		label:  template("{window} window aggregation{by}{calls}"), bound: always(ByWatermark),
	},
	{
		Kind: sessionagg.Kind, Description: "Session window aggregation", Final: anyInput, EventTime: true, Paged: true,
		CombinesRows: true,
		facts:        derived(sessionFacts),
		Origin:       SQL, Plan: native.Typed(sessionagg.Plan),
		New:    func(d Deps) operator.Operator { return sessionagg.With(udf.NewFolders(d.Functions)) },
		Config: reflect.TypeFor[sessionagg.Config](),
		label:  template("SESSION window aggregation{by}{calls}"), bound: always(ByWatermark),
	},
	{
		Kind: over.Kind, Description: "OVER aggregation", Final: anyInput, EventTime: true, Paged: true,
		CombinesRows: true,
		facts:        derived(overFacts),
		Origin:       SQL, Plan: native.Typed(over.Plan), New: plain(over.New),
		Config: reflect.TypeFor[over.Config](),
		label:  template("OVER aggregation{by}{calls}"), bound: configured(overBound),
	},
	{
		Kind: rank.Kind, Description: "Top-N and deduplication", Final: ifWindowedOrBatch, Paged: true,
		CombinesRows: true,
		facts:        derived(rankFacts),
		Origin:       SQL, Plan: native.Typed(rank.Plan), New: plain(rank.New),
		Config: reflect.TypeFor[rank.Config](), label: rankLabel, bound: configured(rankBound),
	},
	{
		Kind: tierank.Kind, Description: "Top-N with ties",
		CombinesRows: true,
		facts:        deterministic,
		Origin:       SQL, Plan: native.Typed(tierank.Plan), New: plain(tierank.New),
		Config: reflect.TypeFor[tierank.Config](), bound: configured(tieRankBound),
	},
	{
		Kind: externalsort.Kind, Description: "Sorts bounded input", Final: anyInput,
		facts:  derived(sortFacts),
		Origin: SQL, Plan: native.Typed(externalsort.Plan), New: plain(externalsort.New),
		Config: reflect.TypeFor[externalsort.Config](), label: template("sort{by}"), bound: always(ByInput),
	},
	{
		Kind: match.Kind, Description: "Pattern recognition (MATCH_RECOGNIZE)", Final: anyInput, EventTime: true, Paged: true,
		facts:  fixed(Facts{Nondeterminism: []string{LateRows}, TimedByRows: true}),
		Origin: SQL, Plan: native.Typed(match.Plan), New: plain(match.New),
		Config: reflect.TypeFor[match.Config](), bound: configured(matchBound),
	},
	{
		Kind: equijoin.Kind, Description: "Regular join or window join", Final: ifWindowedOrBatch, Paged: true,
		CombinesRows: true, RejectsByValue: true,
		facts:  derived(joinFacts),
		Origin: SQL, Plan: native.Typed(equijoin.Plan), New: plain(equijoin.New),
		Config: reflect.TypeFor[equijoin.Config](),
		label:  template("{join} join{on}"), bound: configured(joinBound),
	},
	{
		Kind: hashjoin.Kind, Description: "Hash join of bounded inputs", Final: anyInput,
		facts:  derived(hashJoinFacts),
		Origin: SQL, Plan: native.Typed(hashjoin.Plan), New: plain(hashjoin.New),
		Config: reflect.TypeFor[hashjoin.Config](), label: template("{join} hash join{on}"), bound: always(ByInput),
	},
	{
		Kind: equijoin.IntervalKind, Description: "Interval join", Final: anyInput, EventTime: true, Paged: true,
		facts:  derived(intervalJoinFacts),
		Origin: SQL, Plan: native.Typed(equijoin.PlanInterval), New: plain(equijoin.NewInterval),
		Config: reflect.TypeFor[equijoin.IntervalConfig](), label: template("{join} interval join{on}"), bound: always(ByWatermark),
	},
	{
		Kind: temporal.Kind, Description: "Event-time temporal join", Final: anyInput, EventTime: true,
		CombinesRows: true, RejectsByValue: true,
		facts:  derived(temporalJoinFacts),
		Origin: SQL, Plan: native.Typed(temporal.Plan), New: plain(temporal.New),
		Config: reflect.TypeFor[temporal.Config](), label: template("temporal join{on}"), bound: configured(temporalJoinBound),
	},
	{
		Kind: boundedtable.Kind, Description: "Joins a stream with a bounded table", Final: secondInput,
		ExpandsRows: true,
		facts:       derived(boundedTableFacts),
		Origin:      SQL, Plan: native.Typed(boundedtable.Plan), New: plain(boundedtable.New),
		Config: reflect.TypeFor[boundedtable.Config](), label: template("join with a bounded table{by}"), bound: always(ByInput),
	},
	{
		Kind: lookupjoin.Kind, Description: "Lookup join with an external table",
		CombinesRows: true, ExpandsRows: true, RejectsByValue: true,
		facts:  derived(lookupFacts),
		Origin: SQL, Plan: native.Typed(lookupjoin.Plan),
		New:      func(d Deps) operator.Operator { return lookupjoin.New(d.Lookup) },
		Config:   reflect.TypeFor[lookupjoin.Config](),
		External: ExternalTable, Span: trace.Client, bound: always(ByInput),
	},
	{
		Kind: udf.AwaitCalcKind, Description: "Filters rows and computes columns with scalar UDFs that await endpoints", Lineage: Queued,
		facts: fixed(Facts{Nondeterminism: []string{"a function that awaits endpoints"}, Requests: true}), awaits: udf.Awaits,
		Origin: SQL, Plan: native.Typed(calc.Plan),
		New:    func(d Deps) operator.Operator { return udf.NewAwaitCalc(d.Functions) },
		Config: reflect.TypeFor[udf.AwaitCalcConfig](), External: Endpoint, label: awaitCalcLabel, bound: queueBound,
	},
	{
		Kind: predict.Kind, Description: "Adds a model's prediction to each row",
		facts:  fixed(Facts{Nondeterminism: []string{"a model"}, Requests: true}),
		Origin: SQL, Plan: native.Typed(predict.Plan),
		New:      func(d Deps) operator.Operator { return predict.New(d.Functions.Endpoints) },
		Config:   reflect.TypeFor[predict.Config](),
		External: Endpoint, label: template("model {model}"), bound: queueBound,
	},
	{
		Kind: temporalfilter.Kind, Description: "Inserts and retracts rows as the current time passes their bounds",
		RejectsByValue: true,
		facts:          fixed(Facts{FollowsClock: true}), // deterministic, because a replay can stop its clock
		Origin:         SQL, Plan: native.Typed(temporalfilter.Plan), New: plain(temporalfilter.New),
		Config: reflect.TypeFor[temporalfilter.Config](), label: template("temporal filter"), bound: always(ByInput),
	},
	{
		Kind: view.Kind, Description: "Stores the rows of a materialized view", Lineage: Unchanged, ReplacesByKey: true,
		facts: fixed(Facts{ignoresWatermark: true}), Queryable: true,
		Origin: SQL, Plan: native.Typed(view.Plan), New: plain(view.New),
		Config: reflect.TypeFor[view.Config](), label: template("view {name}"), bound: configured(viewBound),
	},
	{
		Kind: view.IndexKind, Description: "Stores an index of a materialized view", Lineage: Unchanged, Paged: true,
		facts:  fixed(Facts{TransientState: true, ignoresWatermark: true}),
		Origin: SQL, Plan: native.Typed(view.PlanIndex), New: plain(view.NewIndex),
		Config: reflect.TypeFor[view.IndexConfig](), label: template("index {name}"), bound: always(ByInput),
	},
	{
		Kind: view.MirrorKind, Description: "Stores a copy of another pipeline's view, and emits its changes", Paged: true,
		facts:  deterministic,
		Origin: SQL, Plan: native.Typed(view.PlanMirror), New: plain(view.NewMirror),
		Config: reflect.TypeFor[view.MirrorConfig](), label: template("copy of a view"), bound: always(ByInput),
	},

	{
		Kind: ingress.Kind, Description: "Turns records into messages for stateful functions",
		New: plain(ingress.New), StatefulFunctions: true,
		Config: reflect.TypeFor[ingress.Config](),
	},
	{
		Kind: egressrows.Kind, Description: "Decodes the records of an egress for other operators",
		New: plain(egressrows.New), StatefulFunctions: true,
		Config: reflect.TypeFor[egressrows.Config](),
	},
	{
		Kind: dispatch.Kind, Description: "Routes messages by function type",
		facts: derived(dispatchFacts), Messages: RoutesMessages,
		New: plain(dispatch.New), StatefulFunctions: true,
		Config: reflect.TypeFor[dispatch.Config](),
	},
	{
		Kind: remote.Kind, Description: "Calls remote functions",
		New: newRemote, StatefulFunctions: true, MessageQueue: remote.MailState,
		Config: reflect.TypeFor[remote.Config](), External: RemoteFunctions, Span: trace.Internal, AddressKey: []string{"type", "id"},
	},
	{
		Kind: fetch.Kind, Description: "Sends the HTTP requests of stateful functions",
		New: func(d Deps) operator.Operator { return fetch.New(d.Functions.Endpoints) }, StatefulFunctions: true, MessageQueue: fetch.RequestsState,
		Config: reflect.TypeFor[fetch.Config](), External: Callbacks, AddressKey: []string{"caller_type", "caller_id"},
	},
	{
		Kind: parked.Kind, Description: "Buffers messages for function types that the pipeline does not define",
		Messages: ParksMessages,
		New:      plain(parked.New), StatefulFunctions: true, MessageQueue: parked.MailState,
		Config: reflect.TypeFor[parked.Config](), AddressKey: []string{"type", "id"},
	},
	{
		Kind: outbox.Kind, Description: "Delivers the messages that stateful functions send",
		Messages: DeliversMessages,
		New:      plain(outbox.New), StatefulFunctions: true,
		Config: reflect.TypeFor[outbox.Config](), AddressKey: []string{"caller_type", "caller_id"},
	},
}

// plain adapts the constructor of an operator that has no dependencies.
func plain[T operator.Operator](create func() T) func(Deps) operator.Operator {
	return func(Deps) operator.Operator { return create() }
}

func newRemote(d Deps) operator.Operator {
	o := remote.New(d.Functions)
	o.AuthorizeFile = d.AuthorizeFile
	return o
}
