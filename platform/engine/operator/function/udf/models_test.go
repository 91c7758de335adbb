package udf

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/engine/operator/support/quota"
)

func TestThePredictionBufferCountsTowardTheQuotaUntilItIsClosed(t *testing.T) {
	var quotas quota.Accounts
	account := quotas.Of("team")
	account.Limit(quota.Limits{MemoryBytes: 1000})
	m := &Models{quota: account}
	for _, size := range []int{400, 400, 900} { // the same buffer grows
		if m.response = make([]byte, size); m.reserveResponse() != nil {
			t.Fatalf("a buffer of %d bytes was refused", size)
		}
	}
	m.response = make([]byte, 1001)
	if refused, ok := errors.AsType[*quota.MemoryError](m.reserveResponse()); !ok || refused.Reserved != 900 || m.response != nil {
		t.Fatalf("a buffer beyond the limit: %v, and %d bytes are kept", refused, cap(m.response))
	}
	if m.close(); account.Reserve(1000) != nil {
		t.Error("the buffer's memory was not released")
	}
}
