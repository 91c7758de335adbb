package planversion

// Feature is a difference between plan versions. Code that plans SQL asks for a feature, never for a version number.
type Feature uint8

// The features. docs/operate/plan-versions.md describes their effects.
const (
	Optimizer           Feature = iota // rewrite rules, and the standard results of subqueries and grouping sets
	BatchOperators                     // hash joins and hash aggregation for bounded input
	TwoPhaseAggregation                // a local aggregation before the shuffle
	StateIdentity                      // operator IDs follow from lineage instead of names and configurations
	Labels                             // operators record a label and a line
	ScriptSettings                     // settings that apply to the whole script cannot change between queries
	TimeSemantics                      // minimum watermark delay, windows over changelogs, paired updates in temporal joins
	TemporalFilters                    // conditions on the current time are maintained
	TTLRenewal                         // the rules by which a state TTL applies and is renewed
	SharedCalls                        // a non-deterministic call has one value per row
	ExactTypes                         // implicit conversions and totals lose no digits
	TableDeclarations                  // keys, lengths and nullability of a table reach its connector
	SinkKeys                           // keys that updating sinks and views derive from their input
	DeferredUpserts                    // at-least-once upserts wait for the checkpoint
	SharedConnections                  // CDC sources share a connection, and database sinks commit together

	LogicalViewKeys  // a view has a key whenever the logical plan proves one
	PositiveZeroKeys // a group's key is never a negative zero
	GreedyStar       // the pattern quantifiers * and {0,} are greedy
	ViewDeadLetters  // a pipeline with a view writes its dead letters exactly once
	SharedOperands   // a large operand that CASE, IN, BETWEEN or NULLIF repeats is stored once
	BoundedRewrites  // filters keep shared subplans shared, and do not move through long chains of projections
	CorrectedValues  // NaN, signed zeros, casts and nested keys follow package sqlvalue
	WindowRankTimes  // the window time is the only time attribute of a window top-N or OVER, even after column pruning
	SharedOperators  // a pipeline file's aggregate, project and join run on the SQL operators

	ClockColumns   // a condition on the current time is maintained in a subquery's column, and delays the end of a job
	IdleSubqueries // a subquery with time bounds or a window keeps its result if an input becomes idle
	CallKeys       // column pruning keeps the key of a changelog for a non-deterministic call
	ExpiryOrder    // the first or last row of a key stays right if a temporal filter retracts an equal row
	PeerOrder      // updating window functions with the same ORDER BY see tied rows in the same order
	StableWindows  // simplifying an outer interval join does not replace its window with that of the other input

	TableBoundedState // the script's TTL does not apply to state that the current rows of tables bound
	QueryTTL          // each query or view can have its own state TTL
	GroupingKeys      // a parenthesized list in GROUP BY is a list of keys, and a grouping set can omit an outer column
	UpdatingLookups   // the left input of a lookup or temporal join can be a changelog
	RowKinds          // TO_CHANGELOG and FROM_CHANGELOG
	ModelLimits       // LIMIT applies before a model is called, and a truncated completion is a row error
	StrictMode        // overflows and invalid dates can be row errors
	AddedColumns      // a view or an aggregation can add columns to its state without a backfill

	NetChanges        // a sink receives the net changes of each checkpoint
	RetractableErrors // a retraction removes the error of its row
	IsolatedColumns   // a value that cannot be decoded affects only the queries that read its column
	DeferredRequests  // an HTTP sink sends only committed rows, unless the checkpoint interval is fixed

	ServerTimeZone // the server time zone of a MySQL table applies
	Collations     // inferred string columns compare as in their database
	PendingRows    // database sinks retry conflicting rows in later transactions
	ViewIndexes    // materialized views can have indexes

	AlignedViews        // the view sources of a pipeline share a log of consistent checkpoints
	EmptyAggregateViews // a view of a global aggregate has a row while its input is empty
	SessionRows         // aggregates can read the bounds of a session, and allowed lateness applies to any aggregation of its rows

	featureCount
)

// since contains the first version that has each feature.
var since = [featureCount]Version{
	Optimizer:           V2,
	BatchOperators:      V2,
	TwoPhaseAggregation: V2,
	StateIdentity:       V2,
	Labels:              V2,
	ScriptSettings:      V2,
	TimeSemantics:       V2,
	TemporalFilters:     V2,
	TTLRenewal:          V2,
	SharedCalls:         V2,
	ExactTypes:          V2,
	TableDeclarations:   V2,
	SinkKeys:            V2,
	DeferredUpserts:     V2,
	SharedConnections:   V2,

	LogicalViewKeys:  V3,
	PositiveZeroKeys: V3,
	GreedyStar:       V3,
	ViewDeadLetters:  V3,
	SharedOperands:   V3,
	BoundedRewrites:  V3,
	SharedOperators:  V3,
	CorrectedValues:  V3,
	WindowRankTimes:  V3,

	ClockColumns:   V3,
	IdleSubqueries: V3,
	CallKeys:       V3,
	PeerOrder:      V3,
	StableWindows:  V3,
	ExpiryOrder:    V3,

	TableBoundedState: V3,
	QueryTTL:          V3,
	GroupingKeys:      V3,
	UpdatingLookups:   V3,
	RowKinds:          V3,
	ModelLimits:       V3,
	StrictMode:        V3,
	AddedColumns:      V3,

	NetChanges:        V3,
	RetractableErrors: V3,
	IsolatedColumns:   V3,
	DeferredRequests:  V3,

	ServerTimeZone: V3,
	Collations:     V3,
	PendingRows:    V3,
	ViewIndexes:    V3,

	AlignedViews:        V3,
	EmptyAggregateViews: V3,
	SessionRows:         V3,
}

// Has reports whether plans of version v have a feature.
func (v Version) Has(f Feature) bool { return v >= since[f] }
