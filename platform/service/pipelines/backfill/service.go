// Package backfill completes backfills. It compares a rebuilding pipeline with the original, and switches to it once it
// has caught up. Package deploy starts them.
package backfill

import (
	"sync"

	"github.com/weirstream/weir/platform/service/pipelines"
)

// Service completes backfills.
type Service struct {
	*pipelines.Service

	mu    sync.Mutex        // guards short
	short map[string]string // what each backfill is waiting for, by pipeline UID
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service) *Service {
	return &Service{Service: base}
}
