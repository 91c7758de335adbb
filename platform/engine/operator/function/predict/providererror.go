package predict

import (
	"encoding/json"
	"slices"
	"strings"
)

// Providers report some problems of the account or the configuration with status 400 or 429, which otherwise concern
// one row or one moment. Only the body of the response tells them apart.

type providerError struct {
	Code    any    `json:"code"` // a string or a number
	Type    string `json:"type"`
	Message string `json:"message"`
}

func parseProviderError(body []byte) providerError {
	var response struct{ Error providerError }
	var list []struct{ Error providerError } // Google's form
	if json.Unmarshal(body, &response) != nil && json.Unmarshal(body, &list) == nil && len(list) > 0 {
		return list[0].Error
	}
	return response.Error
}

func (e providerError) is(kinds ...string) bool {
	code, _ := e.Code.(string)
	return slices.Contains(kinds, code) || slices.Contains(kinds, e.Type)
}

// outOfCredit reports whether an error response says that the account cannot pay for requests.
func outOfCredit(body []byte) bool {
	e := parseProviderError(body)
	return e.is("insufficient_quota", "billing_hard_limit_reached", "billing_not_active", "billing_error", "budget_exceeded") ||
		strings.HasPrefix(e.Message, "Your credit balance is too low") // Anthropic has no code for it
}

// misconfigured reports whether an error response rejects the key, the model or a parameter, which all requests share.
func misconfigured(body []byte) bool {
	e := parseProviderError(body)
	return e.is("invalid_api_key", "account_deactivated", "model_not_found", "model_decommissioned", "unsupported_parameter", "unsupported_value", "unknown_parameter") ||
		strings.HasPrefix(e.Message, "API key not valid") // Google has no code for it
}
