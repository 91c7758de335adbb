package rpc

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"connectrpc.com/connect"

	"github.com/weirstream/weir/platform/base/admission"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// statusClientClosed is the conventional status of a request that the client canceled.
const statusClientClosed = 499

// httpStatuses maps codes to the statuses of the plain HTTP API. Other codes are internal errors.
var httpStatuses = map[connect.Code]int{
	connect.CodeInvalidArgument: http.StatusBadRequest, connect.CodeNotFound: http.StatusNotFound, connect.CodeAborted: http.StatusConflict,
	connect.CodeFailedPrecondition: http.StatusConflict, connect.CodeResourceExhausted: http.StatusTooManyRequests,
	connect.CodePermissionDenied: http.StatusForbidden, connect.CodeUnauthenticated: http.StatusUnauthorized,
	connect.CodeDeadlineExceeded: http.StatusGatewayTimeout, connect.CodeUnavailable: http.StatusServiceUnavailable, connect.CodeCanceled: statusClientClosed,
}

// errorJSON encodes an error like Connect, with an additional hint.
func errorJSON(err error) []byte {
	out := struct {
		Code    string `json:"code"`
		Message string `json:"message"`
		Hint    string `json:"hint,omitempty"`
	}{codeOf(err).String(), withoutClass(err.Error()), ""}
	out.Hint, _ = problem.HintOf(err)
	return mustMarshal(out)
}

// withoutClass removes the class that ends an error's message, unless the message relies on it.
func withoutClass(message string) string {
	notFound := catalog.ErrNotFound.Error()
	if rest, ok := strings.CutSuffix(message, ": "+notFound); ok && strings.Contains(rest, notFound) {
		return rest
	}
	return strings.TrimSuffix(message, ": "+catalog.ErrInvalid.Error())
}

// mustMarshal encodes a value whose type always has a JSON form.
func mustMarshal(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("rpc: encode JSON: " + err.Error())
	}
	return b
}

// refusePage responds to a plain HTTP request with an error.
func refusePage(w http.ResponseWriter, err error) {
	status, ok := httpStatuses[codeOf(err)]
	switch lost := (*connector.DataLost)(nil); {
	case errors.Is(err, catalog.ErrTooLarge):
		status = http.StatusRequestEntityTooLarge
	case errors.Is(err, admission.ErrStalled):
		status = http.StatusRequestTimeout
	case errors.As(err, &lost):
		status = http.StatusGone
	case !ok:
		status = http.StatusInternalServerError
	}
	w.Header().Set("Content-Type", jsonContent)
	w.WriteHeader(status)
	_, _ = w.Write(append(errorJSON(err), '\n')) // the client is gone if it fails
}
