package weir

// ReducingState is keyed state that combines added values into one value of type T per key.
type ReducingState[T any] struct {
	value   *ValueState[T]
	combine func(into *T, with T)
}

// ReducingOf declares state that combines added values into one value per key. The first value is
// stored unchanged.
func ReducingOf[T any](f *Function, name string, combine func(into *T, with T), opts ...StateOption) *ReducingState[T] {
	return &ReducingState[T]{value: newValue[T](f, name, "reducing", opts), combine: combine}
}

// Add combines a value into the state and returns the result.
func (r *ReducingState[T]) Add(ctx *Context, value T) T {
	_, have := r.value.Get(ctx)
	p := r.value.Edit(ctx)
	if have {
		r.combine(p, value)
	} else {
		*p = value
	}
	return *p
}

// Get returns the combined value and reports whether any value was added.
func (r *ReducingState[T]) Get(ctx *Context) (T, bool) { return r.value.Get(ctx) }

// Clear removes the value.
func (r *ReducingState[T]) Clear(ctx *Context) { r.value.Clear(ctx) }

// Aggregate defines how values of type In are added to an accumulator, and how the result is
// computed.
type Aggregate[In, Acc, Result any] struct {
	Add    func(into *Acc, value In) // into starts as the zero value
	Result func(acc *Acc) Result
}

// AggregatingState is keyed state that stores an accumulator per key and returns its result.
type AggregatingState[In, Acc, Result any] struct {
	value *ValueState[Acc]
	agg   Aggregate[In, Acc, Result]
}

// AggregatingOf declares state that stores an accumulator per key and returns its result.
func AggregatingOf[In, Acc, Result any](f *Function, name string, agg Aggregate[In, Acc, Result], opts ...StateOption) *AggregatingState[In, Acc, Result] {
	return &AggregatingState[In, Acc, Result]{value: newValue[Acc](f, name, "aggregating", opts), agg: agg}
}

// Add adds a value.
func (a *AggregatingState[In, Acc, Result]) Add(ctx *Context, value In) {
	a.agg.Add(a.value.Edit(ctx), value)
}

// Get returns the result and reports whether any value was added.
func (a *AggregatingState[In, Acc, Result]) Get(ctx *Context) (Result, bool) {
	acc, ok := a.value.Get(ctx)
	if !ok {
		return *new(Result), false
	}
	return a.agg.Result(&acc), true
}

// Clear removes the accumulator.
func (a *AggregatingState[In, Acc, Result]) Clear(ctx *Context) { a.value.Clear(ctx) }
