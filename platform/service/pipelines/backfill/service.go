// Package backfill completes backfills. It compares a rebuilding pipeline with the original, and switches to it once it
// has caught up. Package deploy starts them.
package backfill

import (
	"context"
	"sync"

	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Service completes backfills.
type Service struct {
	*pipelines.Service

	supersede func(context.Context, *catalog.Pipeline) error

	pausing sync.Mutex // orders the pause of a backfill and the resume of its original

	retained sync.Map // the retention of dropped pipelines, by UID
	reserved sync.Map // the UIDs of the pipelines that Run does not delete; see Reserve

	mu    sync.Mutex        // guards short
	short map[string]string // what each backfill is waiting for, by pipeline UID
}

// New returns a service for the pipelines of base. After a cutover, it calls supersede with the new pipeline, to close
// the dead letters of the replaced one.
func New(base *pipelines.Service, supersede func(context.Context, *catalog.Pipeline) error) *Service {
	return &Service{Service: base, supersede: supersede}
}
