package dev

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/tools/modulefile"
)

// retireAfter is how long a process outlives its revision, which runs until the next one has taken over.
const retireAfter = 5 * time.Second

// processes are the scripts that run outside the sandbox. Each cycle starts them again.
type processes struct {
	mu      sync.Mutex
	running map[*modulefile.Process]bool
	latest  map[string]*modulefile.Process // by path
}

// read returns the contents of a module. It starts a script that runs in a process, in place of the pipeline's own.
func (l *loop) read(ctx context.Context, path string) ([]byte, []frame.Asset, error) {
	if l.declared[planner.ModuleName(path)] == nil {
		return modulefile.Read(path)
	}
	process, err := modulefile.StartProcess(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	p := &l.processes
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		p.running, p.latest = map[*modulefile.Process]bool{}, map[string]*modulefile.Process{}
	}
	p.running[process], p.latest[path] = true, process
	return process.Module, process.Models, nil
}

// retire stops the processes that the applied revision does not use.
func (p *processes) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	retired := maps.Clone(p.running)
	for _, process := range p.latest {
		delete(retired, process)
	}
	clear(p.latest)
	time.AfterFunc(retireAfter, func() { p.stop(func(process *modulefile.Process) bool { return retired[process] }) })
}

func (p *processes) stop(selected func(*modulefile.Process) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for process := range p.running {
		if selected(process) {
			delete(p.running, process)
			_ = process.Close() // at worst, a temporary directory remains
		}
	}
}
