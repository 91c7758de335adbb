package rpc

import (
	"time"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

type jsonStale struct {
	Pipeline string    `json:"pipeline"`
	Reason   string    `json:"reason"`
	Since    time.Time `json:"since"`
}

func staleOf(s *weirv1.StaleView) *jsonStale {
	if s == nil {
		return nil
	}
	return &jsonStale{s.GetPipeline(), s.GetReason(), s.GetSince().AsTime()}
}

// appendStale adds the field "stale" to a JSON object that has other fields, unless s is nil.
func appendStale(dst []byte, s *weirv1.StaleView) []byte {
	if s == nil {
		return dst
	}
	return append(append(dst, `,"stale":`...), mustMarshal(staleOf(s))...)
}
