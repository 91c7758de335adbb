// Package deadletters lists, replays and deletes the dead letters of a pipeline.
package deadletters

import (
	"sync"

	"github.com/weirstream/weir/platform/service/pipelines"
)

// Service serves dead letters.
type Service struct {
	*pipelines.Service

	mu     sync.Mutex        // guards unseen
	unseen map[string]unseen // by pipeline UID
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service) *Service {
	return &Service{Service: base, unseen: map[string]unseen{}}
}
