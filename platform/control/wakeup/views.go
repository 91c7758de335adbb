package wakeup

// watchViews wakes a pipeline when a view that it reads changes. It reports whether that has already happened.
func (b *Watcher) watchViews(s *sleeper) (news bool) {
	if s.views {
		return false
	}
	s.views = true
	idle, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		if b.options.AwaitViews(s.ctx, s.uid, func() { close(idle) }); s.ctx.Err() == nil {
			b.mu.Lock()
			b.drop(s)
			b.mu.Unlock()
			s.called(true, false)
		}
	}()
	select {
	case <-idle:
		return false
	case <-done:
		return true
	}
}
