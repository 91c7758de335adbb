// Package status reports the state, metrics, history and diagnosis of pipelines.
package status

import (
	"github.com/weirstream/weir/platform/service/history"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
)

// Service reports on pipelines.
type Service struct {
	*pipelines.Service
	backfill     *backfill.Service
	deadletters  *deadletters.Service
	completeness *completeness.Service

	live    live
	graphs  *graphCache
	history *history.Store
	meters  meters // owned by Run
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service, backfills *backfill.Service, letters *deadletters.Service, reports *completeness.Service) *Service {
	return &Service{
		Service: base, backfill: backfills, deadletters: letters, completeness: reports, graphs: newGraphCache(),
		live: live{jobs: map[string]*lately{}}, history: history.New(), meters: meters{began: base.Options.Clock(), jobs: map[string]*meter{}},
	}
}
