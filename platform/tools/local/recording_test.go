package local

import (
	"testing"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

func TestStoredRecordingsKeepTheirTraps(t *testing.T) {
	for _, fields := range []string{`"died":"boom"`, `"died":"boom","trap":"boom"`, `"trap":"boom"`} {
		var m weirv1.RecordCallsResponse
		err := decodeRecording([]byte(`{"function":"f","calls":[{"seed":"18446744073709551615",`+fields+`}]}`), &m)
		if err != nil || m.GetCalls()[0].GetTrap() != "boom" || m.GetCalls()[0].GetSeed() != 1<<64-1 {
			t.Errorf("%s: got %v, %v", fields, &m, err)
		}
	}
}
