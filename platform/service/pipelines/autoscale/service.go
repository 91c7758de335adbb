// Package autoscale adjusts the parallelism of pipelines to their load.
package autoscale

import (
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/service/pipelines/deploy"
	"github.com/weirstream/weir/platform/service/pipelines/status"
)

// Service autoscales pipelines.
type Service struct {
	*pipelines.Service
	deploy *deploy.Service
	status *status.Service
}

// New returns a service for the pipelines of base.
func New(base *pipelines.Service, deployments *deploy.Service, reports *status.Service) *Service {
	return &Service{Service: base, deploy: deployments, status: reports}
}
