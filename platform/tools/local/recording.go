package local

import (
	"encoding/json"

	"google.golang.org/protobuf/encoding/protojson"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// decodeRecording decodes a line of a recording. Stored recordings can have a call's trap in the field "died".
func decodeRecording(line []byte, m *weirv1.RecordCallsResponse) error {
	var fields map[string]json.RawMessage
	var calls []map[string]json.RawMessage
	if json.Unmarshal(line, &fields) == nil && json.Unmarshal(fields["calls"], &calls) == nil {
		for _, call := range calls {
			if trap, ok := call["died"]; ok {
				call["trap"] = trap
				delete(call, "died")
			}
		}
		fields["calls"], _ = json.Marshal(calls) // both consist of valid JSON
		line, _ = json.Marshal(fields)
	}
	return protojson.Unmarshal(line, m)
}
