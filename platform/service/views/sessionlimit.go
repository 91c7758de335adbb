package views

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// MaxSessionSubscribers is the maximum number of subscriptions per process whose session tokens have the same binding, so that
// one browser cannot use up MaxSubscribers.
const MaxSessionSubscribers = 100

// admitSession counts a subscription of the caller's session until leave is called.
func (s *Service) admitSession(ctx context.Context) (leave func(), err error) {
	caller := auth.From(ctx)
	if caller.Binding() == nil {
		return func() {}, nil
	}
	id := fmt.Sprintf("%s %q", caller.ID, caller.Binding())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sessions[id] >= MaxSessionSubscribers {
		return nil, problem.Hint(problem.Refuse(catalog.ErrLimit, "this session has reached the limit of %d subscriptions", MaxSessionSubscribers), "close other subscriptions")
	}
	s.sessions[id]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.sessions[id]--; s.sessions[id] == 0 {
			delete(s.sessions, id)
		}
	}, nil
}
