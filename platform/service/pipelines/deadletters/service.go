// Package deadletters lists, replays and deletes the dead letters of a pipeline.
package deadletters

import (
	"context"
	"sync"

	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Service serves dead letters.
type Service struct {
	*pipelines.Service
	// OnDelete, if set, is called when dead letters were deleted, before their messages are removed. If expired is set, the
	// deletion includes the dead letters that retention has removed.
	OnDelete func(ctx context.Context, p *catalog.Pipeline, expired bool) error
	// Ask passes a question to a task of the pipeline's current attempt, and Wake starts a sleeping pipeline.
	Ask  func(ctx context.Context, p *catalog.Pipeline, task int, q runtime.Question) (runtime.Look, error)
	Wake func(*catalog.Pipeline)

	mu       sync.Mutex        // guards unseen
	unseen   map[string]unseen // by pipeline UID
	declared declaredTopics
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service) *Service {
	return &Service{Service: base, unseen: map[string]unseen{}}
}
