package pipelinespec

import (
	"strconv"
	"strings"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
)

// Endpoint is an HTTP API that functions can call by name.
type Endpoint struct {
	Name   Text            `json:"Name"`
	Config endpoint.Config `json:"Config"`
}

// ParseRateLimit converts a limit such as 600/m to requests per second. The default unit is a second.
func ParseRateLimit(text string) (perSecond float64, ok bool) {
	count, unit, _ := strings.Cut(text, "/")
	seconds := map[string]float64{"": 1, "s": 1, "m": 60, "min": 60, "h": 3600}[strings.TrimSpace(unit)]
	n, err := strconv.ParseUint(strings.TrimSpace(count), 10, 32)
	if err != nil || n == 0 || seconds == 0 {
		return 0, false
	}
	return float64(n) / seconds, true
}
