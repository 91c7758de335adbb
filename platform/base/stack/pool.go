// Package stack reuses the stacks of short-lived goroutines. A new goroutine starts with a small stack, which the runtime
// doubles several times, adjusting all frames each time. That takes about 15% of the time of writing a small checkpoint.
package stack

import (
	"runtime"
	"sync"
)

const (
	// maxIdle limits the goroutines that a Pool keeps.
	maxIdle = 4
	// frameBytes makes the runtime allocate a stack of 16 KiB, which suffices for writing a checkpoint.
	frameBytes = 10 << 10
)

// Pool runs functions concurrently, and keeps a few goroutines for the next ones. The zero value is ready for use.
type Pool struct {
	mu   sync.Mutex
	idle []chan task
}

type task struct {
	group *sync.WaitGroup
	run   func()
}

// Go is like group.Go. p can be nil.
func (p *Pool) Go(group *sync.WaitGroup, run func()) {
	if p == nil {
		group.Go(run)
		return
	}
	group.Add(1)
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		p.idle[last] <- task{group, run}
		p.idle = p.idle[:last]
	} else {
		go p.work(task{group, run})
	}
}

// Release ends the idle goroutines. Call it after waiting for the groups. The pool remains usable. p can be nil.
func (p *Pool) Release() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, next := range p.idle {
		close(next)
	}
	p.idle = nil
}

func (p *Pool) work(t task) {
	grow()
	next := make(chan task, 1)
	for t.run != nil && p.runTask(t, next) {
		t = <-next
	}
}

// runTask reports whether the goroutine has become idle. It does so before the task is done, so Release finds it.
func (p *Pool) runTask(t task, next chan task) bool {
	defer t.group.Done()
	t.run()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == maxIdle {
		return false
	}
	p.idle = append(p.idle, next)
	return true
}

// grow enlarges the stack in one step, while it has few frames.
//
//go:noinline
func grow() {
	if touch {
		var frame [frameBytes]byte
		runtime.KeepAlive(&frame)
	}
}

// touch is always false, so that the frame is reserved but not cleared.
var touch bool
