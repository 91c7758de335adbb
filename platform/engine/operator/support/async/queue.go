package async

// Queue holds rows whose calls complete in any order, and releases them in their input order.
type Queue[T any] struct {
	// Rows have not been released. Only Push and Release change the slice.
	Rows []T
	// Next is the sequence number of the next row. The operator stores it, so that numbers stay unique across restarts.
	Next uint64
}

// Push appends a new row, whose sequence number is Next, or a restored one.
func (q *Queue[T]) Push(sequence uint64, row T) {
	q.Rows, q.Next = append(q.Rows, row), max(q.Next, sequence+1)
}

// Release removes rows from the head of the queue for as long as emit accepts them.
func (q *Queue[T]) Release(emit func(head T) (emitted bool, err error)) error {
	for len(q.Rows) > 0 {
		if emitted, err := emit(q.Rows[0]); err != nil || !emitted {
			return err
		}
		clear(q.Rows[:1])
		q.Rows = q.Rows[1:]
	}
	return nil
}
