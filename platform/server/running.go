package server

import (
	"context"
	"time"
)

// Server is a running server. It is an interface to keep builds fast: with a struct, every
// importing package would recompile the types of all its fields.
type Server interface {
	// URL is where the server answers.
	URL() string
	// NATSURL is where plain NATS clients connect; empty if nowhere. It may hold a login.
	NATSURL() string
	// PostgresAddress is where Postgres's clients connect; empty if nowhere.
	PostgresAddress() string
	// WorkerID names the worker to the controllers.
	WorkerID() string
	// Leaves says whether the process is a worker alone, which can be drained.
	Leaves() bool
	// Drain gives its jobs to other workers; it ends when none is left, when patience has run out or with abandon.
	Drain(patience time.Duration, abandon <-chan struct{}, say func(jobs int)) error
	// Failed is closed when the process cannot go on: its catalog stopped, or the controllers refuse the worker for good.
	Failed() <-chan struct{}
	// Err says why the process cannot go on.
	Err() error
	// Close stops tasks, then what they stand on.
	Close() error
}

// Start starts a server and returns when it is ready. Close stops it.
func Start(ctx context.Context, o Options) (Server, error) {
	s, err := launch(ctx, o)
	if err != nil {
		return nil, err
	}
	return s, nil
}
