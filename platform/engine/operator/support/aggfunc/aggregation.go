package aggfunc

// Caller is the configuration of an operator that calls aggregate functions.
type Caller interface {
	// Aggregates returns the calls, and reports whether their accumulators accept retractions.
	Aggregates() (calls []Call, retracts bool)
}

// Aggregation is the configuration of an operator that stores only accumulators, and no rows.
type Aggregation interface {
	Caller
	// WithAggregates returns a copy of the configuration with other calls.
	WithAggregates(calls []Call) any
}
