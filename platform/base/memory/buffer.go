package memory

import "context"

// bufferStep is the granularity of a buffer's reservation, so that most calls of Grow do not lock the account.
const bufferStep = 64 << 10

// Buffer reserves memory for a buffer that is reused, and therefore keeps its largest size. The reservation ends when
// the account is closed.
type Buffer struct{ reserved int64 }

// Grow extends the reservation to a size, rounded down to a multiple of 64 KiB, or returns a *LimitError.
func (b *Buffer) Grow(a *Account, size int64) error {
	if size -= size % bufferStep; size <= b.reserved {
		return nil
	}
	if err := a.Reserve(size - b.reserved); err != nil {
		return err
	}
	b.reserved = size
	return nil
}

// Reserved returns the size of the reservation.
func (b *Buffer) Reserved() int64 { return b.reserved }

type contextKey struct{}

// NewContext returns a context that carries an account.
func NewContext(ctx context.Context, a *Account) context.Context {
	return context.WithValue(ctx, contextKey{}, a)
}

// FromContext returns the account that a context carries, or nil.
func FromContext(ctx context.Context) *Account {
	a, _ := ctx.Value(contextKey{}).(*Account)
	return a
}
