package predict

import (
	"errors"
	"testing"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/record/connector"
)

func TestErrorsThatNoRowCausesFailTheJob(t *testing.T) {
	for _, c := range []struct {
		status    int
		body      string
		permanent bool
	}{
		{402, `{"error":{"message":"Insufficient credits","code":402}}`, true},
		{429, `{"error":{"message":"You exceeded your current quota","type":"insufficient_quota","code":"insufficient_quota"}}`, true},
		{400, `{"error":{"type":"invalid_request_error","message":"Your credit balance is too low to access the API."}}`, true},
		{400, `[{"error":{"code":400,"message":"API key not valid. Please pass a valid API key."}}]`, true},
		{400, `{"error":{"message":"Unsupported parameter: 'max_tokens'","code":"unsupported_parameter"}}`, true},
		{400, `{"error":{"message":"The input is too long","code":"context_length_exceeded"}}`, false},
		{429, `{"error":{"message":"Slow down","code":"rate_limit_exceeded"}}`, false},
		{422, `not JSON`, false},
	} {
		response := endpoint.Response{Status: c.status, Body: []byte(c.body)}
		if endpoint.Retryable(c.status) {
			response.Error = "the retries are exhausted"
		}
		if _, err := (&Config{Task: Completion}).prediction(response); errors.Is(err, connector.ErrPermanent) != c.permanent {
			t.Errorf("status %d with %s: %v", c.status, c.body, err)
		}
	}
}
