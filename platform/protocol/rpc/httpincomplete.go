package rpc

import weirv1 "github.com/weirstream/weir/platform/api/weir/v1"

type jsonIncomplete struct {
	View          string   `json:"view"`
	Pipeline      string   `json:"pipeline"`
	DeadLetters   uint64   `json:"dead_letters"`
	LateRows      uint64   `json:"late_rows"`
	InputGaps     uint64   `json:"input_gaps"`
	Skipped       uint64   `json:"skipped_messages,omitempty"`
	NotBackfilled bool     `json:"not_backfilled,omitempty"`
	Inputs        []string `json:"incomplete_inputs,omitempty"`
	Unknown       bool     `json:"unknown,omitempty"`
	Message       string   `json:"message"`
}

func incompleteOf(r *weirv1.IncompleteResult) jsonIncomplete {
	return jsonIncomplete{r.GetName(), r.GetPipeline(), r.GetDeadLetters(), r.GetLateRows(), r.GetInputGaps(), r.GetSkippedMessages(), r.GetNotBackfilled(), r.GetIncompleteInputs(), r.GetUnknown(), r.GetMessage()}
}

// appendIncomplete adds a field to an unfinished JSON object, unless r is nil.
func appendIncomplete(dst []byte, r *weirv1.IncompleteResult) []byte {
	if r == nil {
		return dst
	}
	return append(append(dst, `,"incomplete":`...), mustMarshal(incompleteOf(r))...)
}
