package connector

import (
	"errors"
	"net/http"
)

// ErrorClass determines how a pipeline reacts to a connector's error.
type ErrorClass int

// The error classes. An error is Transient unless it is marked otherwise, because retrying never loses data.
const (
	// Transient errors, such as an outage, are retried with backoff. They never produce dead letters.
	Transient ErrorClass = iota
	// BadRecord errors are caused by individual records, which become dead letters. Return them as *Refused.
	BadRecord
	// Permanent errors require a configuration change and fail the pipeline. They wrap ErrPermanent.
	Permanent
)

// String returns the name of the class.
func (c ErrorClass) String() string { return [...]string{"transient", "bad record", "permanent"}[c] }

// ClassOf returns the class of a non-nil error.
func ClassOf(err error) ErrorClass {
	var refused *Refused
	switch {
	case errors.As(err, &refused):
		return BadRecord
	case errors.Is(err, ErrPermanent):
		return Permanent
	}
	return Transient
}

// TransientStatus reports whether an HTTP status indicates an outage, a timeout or throttling.
func TransientStatus(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported:
		return false
	}
	return status >= http.StatusInternalServerError
}

// InvalidConfig marks an error as Permanent without changing its message.
func InvalidConfig(err error) error { return invalidConfig{err} }

type invalidConfig struct{ error }

func (invalidConfig) Is(target error) bool { return target == ErrPermanent }

func (c invalidConfig) Unwrap() error { return c.error }
