package registry

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/weirstream/weir/platform/record/connector"
)

// The registry's error codes for a subject, a version and a schema that do not exist.
const (
	subjectNotFound = 40401
	versionNotFound = 40402
	schemaNotFound  = 40403
)

// maxMessageBytes limits how much of a response is shown in an error.
const maxMessageBytes = 500

// statusOf returns the HTTP status of an error response and the response itself, or 0 and nil for any other error.
func statusOf(err error) (int, *sr.ResponseError) {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return response.StatusCode, response
	}
	return 0, nil
}

// isNotFound reports whether a 404 response came from the registry rather than from a proxy or a wrong path.
func isNotFound(err error) bool {
	status, response := statusOf(err)
	return status == http.StatusNotFound && (response.ErrorCode == subjectNotFound || response.ErrorCode == versionNotFound || response.ErrorCode == schemaNotFound)
}

// missingSubjectError marks the error for a subject that has no schema.
type missingSubjectError struct{ error }

func (e missingSubjectError) Unwrap() error { return e.error }

// IsMissingSubject reports whether Latest or Version failed because the subject has no such schema.
func IsMissingSubject(err error) bool { return errors.As(err, new(missingSubjectError)) }

// explain adds a hint to an error and marks it as permanent if retrying cannot help.
func (c *Client) explain(err error) error {
	status, response := statusOf(err)
	if response == nil {
		return fmt.Errorf("schema registry at %s: %w", c.base, err)
	}
	message := strings.ToValidUTF8(response.Message[:min(len(response.Message), maxMessageBytes)], "")
	if message == "" {
		message = http.StatusText(status)
	}
	err = fmt.Errorf("the schema registry at %s returned status %d: %s", c.base, status, message)
	switch {
	case connector.TransientStatus(status):
		return err
	case status == http.StatusNotFound && !isNotFound(response): // proxies also return this while the registry restarts
		return fmt.Errorf("%w: check the registry URL, including its path", err)
	case status == http.StatusUnauthorized:
		err = fmt.Errorf("%w: check registry_credentials or registry_token", err)
	case status == http.StatusForbidden && response.Method == http.MethodPost:
		err = fmt.Errorf("%w: grant write access to the subject, or register the schema in advance and specify it in the schema option", err)
	case status == http.StatusConflict:
		err = fmt.Errorf("the schema is incompatible with earlier versions of the subject: %w", err)
	}
	return fmt.Errorf("%w: %w", connector.ErrPermanent, err)
}
