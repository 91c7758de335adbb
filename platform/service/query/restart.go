package query

import weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

// mostAttempts is the maximum number of attempts of a query whose checkpoint is deleted, or whose definitions change, while it runs.
const mostAttempts = 3

// beginning holds back the first response of a query until rows arrive or the query ends. Until then, the query can be
// restarted without the client noticing.
type beginning struct {
	send  func(*weirv1.RunQueryResponse) error
	first *weirv1.RunQueryResponse // nil once it has been sent
	begun bool
}

func (b *beginning) put(m *weirv1.RunQueryResponse) error {
	if err := b.end(); err != nil {
		return err
	}
	b.begun = true
	return b.send(m)
}

// end sends the response that was held back.
func (b *beginning) end() error {
	first := b.first
	if first == nil {
		return nil
	}
	b.first, b.begun = nil, true
	return b.send(first)
}
