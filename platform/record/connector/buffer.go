package connector

import "context"

// Buffer is a Writer that keeps output in memory. The sink operator bounds that memory, so the writer needs no limit of
// its own: it requests a checkpoint, pauses the sources, and finally calls Prepare without a checkpoint.
type Buffer interface {
	// Buffered returns the approximate size of the output that Prepare would return now.
	Buffered() int
}

// ChunkLoader reads the chunks of a spilled transaction.
type ChunkLoader interface {
	Load(ctx context.Context) ([][]byte, error)
}

// Loaded returns the transaction with its chunks in memory.
func (t *Transaction) Loaded(ctx context.Context) (Transaction, error) {
	out := *t
	if t.Spilled == nil {
		return out, nil
	}
	var err error
	out.Spilled = nil
	out.Chunks, err = t.Spilled.Load(ctx)
	return out, err
}
