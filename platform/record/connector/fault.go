package connector

import "fmt"

// Fault is an error of an external system with a user-facing message.
type Fault struct {
	Text string
	Err  error
	// Permanent is set if only a change to the options or the system can fix the error.
	Permanent bool
}

func (f *Fault) Error() string { return f.Text }

// Unwrap returns the underlying error.
func (f *Fault) Unwrap() error { return f.Err }

// Is reports a permanent fault as ErrPermanent.
func (f *Fault) Is(target error) bool { return f.Permanent && target == ErrPermanent }

// Permanentf returns a permanent Fault that wraps err, which can be nil.
func Permanentf(err error, format string, args ...any) error {
	return &Fault{Text: fmt.Sprintf(format, args...), Err: err, Permanent: true}
}

// Unrecoverable marks a data loss as permanent.
func Unrecoverable(lost *DataLost) error { return unrecoverable{lost} }

type unrecoverable struct{ *DataLost }

func (u unrecoverable) Unwrap() error { return u.DataLost }

// Is reports the loss as ErrPermanent.
func (unrecoverable) Is(target error) bool { return target == ErrPermanent }
