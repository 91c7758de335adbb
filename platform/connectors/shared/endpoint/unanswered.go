package endpoint

import (
	"net/http"
	"time"
)

// maxInProgress is how long a server may still be working on an attempt that the client has given up.
const maxInProgress = 30 * time.Second

// Unanswered follows the attempts of one request with an Idempotency-Key. While a server is processing an earlier attempt
// with the same key, it responds with status 409, which then does not reject the request.
type Unanswered struct{ since time.Time }

// InProgress records the status of an attempt, or 0 if it had no response, and reports whether the request should be
// retried because of a conflict with an earlier attempt. left is the remaining time for retries.
func (u *Unanswered) InProgress(status int, left time.Duration) bool {
	if status == 0 || status == http.StatusBadGateway || status == http.StatusGatewayTimeout {
		u.since = time.Now()
	}
	return status == http.StatusConflict && left > 0 && !u.since.IsZero() && time.Since(u.since) < maxInProgress
}
