// Package deploy applies, rescales and rolls back pipelines. Every request passes through the same stages, and stops
// after the last one that it requires:
//
//	Stage    Result      Contents
//	resolve  definition  the self-contained text, its compiled form, and the state that it continues from
//	plan     plan        the job graph, adapted to that state
//	compare  comparison  what happens to each state and to each view and sink
//	decide   decision    an update in place or a backfill, unless the request is rejected
//	commit               the stored objects and the catalog entry, in a change set with the dependents
//
// The files of a stage start with its name. A result contains that of the previous stage, and is not modified after it
// was returned. To change an input, such as the state to discard, run the stages again. See ADR 133.
package deploy

import (
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/pipelines/completeness"
	"github.com/weirstream/weir/platform/service/pipelines/deadletters"
	"github.com/weirstream/weir/platform/service/pipelines/status"
)

// Service deploys pipelines.
type Service struct {
	*pipelines.Service
	backfill     *backfill.Service
	status       *status.Service
	letters      *deadletters.Service
	completeness *completeness.Service
	changeSets   ChangeSets
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service, backfills *backfill.Service, reports *status.Service, letters *deadletters.Service, marks *completeness.Service) *Service {
	return &Service{Service: base, backfill: backfills, status: reports, letters: letters, completeness: marks}
}
