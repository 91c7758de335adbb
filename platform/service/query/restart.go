package query

import weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

// mostAttempts is how often a query begins whose checkpoint was given up while it was read.
const mostAttempts = 3

// beginning keeps back what stands before the rows of an answer, until there are some or
// none will come: so long the query can begin again, and nobody sees it.
type beginning struct {
	send  func(*weirv1.RunQueryResponse) error
	first *weirv1.RunQueryResponse // nil: it is on its way
	begun bool
}

func (b *beginning) put(m *weirv1.RunQueryResponse) error {
	if err := b.end(); err != nil {
		return err
	}
	b.begun = true
	return b.send(m)
}

// end sends what was kept back.
func (b *beginning) end() error {
	first := b.first
	if first == nil {
		return nil
	}
	b.first, b.begun = nil, true
	return b.send(first)
}
