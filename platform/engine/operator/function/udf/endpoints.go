package udf

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/weirstream/weir/platform/engine/operator/function/replay"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
)

// openEndpoints returns clients for the endpoints that the function declares. The given number of tasks share their limits.
func (s *setup) openEndpoints(tasks int) (*async.Endpoints, error) {
	clients := async.NewEndpoints(s.ctx, s.deps.Endpoints)
	for _, name := range s.function.Endpoints {
		err := fmt.Errorf("endpoint %s of function %s is not available", name, s.config.Function)
		if config, ok := s.config.Endpoints[name]; ok && s.deps.Endpoints != nil {
			err = clients.Open(name, config, tasks)
		}
		if err != nil {
			clients.Close()
			return nil, err
		}
	}
	return clients, nil
}

// waitsForCheckpoint reports whether one of the requests requires an idempotency key that cannot change.
func (c *Config) waitsForCheckpoint(steps []replay.IssuedStep) bool {
	return slices.ContainsFunc(steps, func(s replay.IssuedStep) bool {
		return s.Request.Method != http.MethodGet && s.Request.Method != http.MethodHead && !c.Endpoints[s.Request.Endpoint].SendUncommitted
	})
}
