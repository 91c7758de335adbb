package query

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"google.golang.org/protobuf/proto"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/auth"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/base/rpcretry"
	connectors "github.com/weirstream/weir/platform/connectors/all"
	"github.com/weirstream/weir/platform/connectors/viewsource"
	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/physical"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/raftmeta/catalog"
	"github.com/weirstream/weir/raftmeta/jobgraph"
)

// A controller posts a Job to a worker as JSON. The response is a sequence of frames, of which the last is frameEnd:
//
//	| type 1 | length 4, big-endian | payload |
const (
	frameRows = 1 // a RunQueryResponse
	frameEnd  = 2 // an outcome as JSON

	frameHeaderBytes = 5
	maxFrameBytes    = 1 << 30
	maxJobBytes      = 64 << 20
)

// ErrNotStarted reports that no worker has started a job, so it can run elsewhere.
var ErrNotStarted = errors.New("no worker accepted the query")

// outcome is how a job ended. It is empty for success.
type outcome struct {
	Message string `json:"message,omitempty"`
	Hint    string `json:"hint,omitempty"`
	Kind    string `json:"kind,omitempty"` // a key of errorKinds, or evaluationKind
}

const evaluationKind = "evaluation"

// errorKinds are the errors that callers branch on.
var errorKinds = map[string]error{"limit": catalog.ErrLimit, "permanent": connector.ErrPermanent, "denied": auth.ErrDenied}

func outcomeOf(err error) (o outcome) {
	if err == nil {
		return o
	}
	if failed := (*EvaluationError)(nil); errors.As(err, &failed) {
		return outcome{Message: failed.Reason, Kind: evaluationKind}
	}
	o.Message = err.Error()
	o.Hint, _ = problem.HintOf(err)
	for name, kind := range errorKinds {
		if errors.Is(err, kind) {
			o.Kind = max(o.Kind, name) // the same choice each time
		}
	}
	return o
}

type remoteError struct{ outcome }

func (e remoteError) Error() string { return e.Message }
func (e remoteError) Unwrap() error { return errorKinds[e.Kind] }

func (o outcome) err() error {
	switch {
	case o == outcome{}:
		return nil
	case o.Kind == evaluationKind:
		return &EvaluationError{Reason: o.Message}
	case o.Hint != "":
		return problem.Hint(remoteError{o}, "%s", o.Hint)
	}
	return remoteError{o}
}

// readsLocalTables reports whether a job reads views, operator state or system tables, which require the catalog.
func readsLocalTables(g *jobgraph.Graph) bool {
	for _, c := range physical.Nodes[source.Config](g) {
		if slices.Contains([]string{connectors.View, viewsource.Name, connectors.State}, c.Connector) {
			return true
		}
	}
	return false
}

// ServeJob runs the job that a controller has posted, until it ends or the controller disconnects. It passes error
// messages through redact. The caller authenticates the request.
func (s *Service) ServeJob(w http.ResponseWriter, r *http.Request, redact func(string) string) {
	var job Job
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxJobBytes)) // to its end, so that a disconnect is noticed
	if err == nil {
		err = json.Unmarshal(body, &job)
	}
	if err == nil && job.Graph == nil {
		err = errors.New("the query job is missing its job graph")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	flusher := http.NewResponseController(w)
	write := func(frameType byte, payload []byte) error {
		if _, err := w.Write(binary.BigEndian.AppendUint32([]byte{frameType}, uint32(len(payload)))); err != nil {
			return err
		}
		if _, err := w.Write(payload); err != nil {
			return err
		}
		return flusher.Flush()
	}
	result := outcomeOf(s.execute(r.Context(), &job, source.Deps{Open: s.options.OpenSource}, func(m *weirv1.RunQueryResponse) error {
		payload, err := proto.Marshal(m)
		if err != nil {
			return err
		}
		return write(frameRows, payload)
	}))
	result.Message = redact(result.Message)
	payload, _ := json.Marshal(result) // it consists of strings
	_ = write(frameEnd, payload)       // the controller is gone if it fails
}

// Post runs a job on the worker that serves url. It returns ErrNotStarted if the worker is unreachable or rejects the
// request. A job that may have started is never repeated, because it may be the reason why the worker failed.
func Post(ctx context.Context, client *http.Client, url, authorization string, job *Job, send Send) error {
	body, err := json.Marshal(job)
	if err != nil {
		return fmt.Errorf("cannot encode the query: %w", err)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNotStarted, err)
	}
	r.Header.Set("Authorization", authorization)
	response, err := client.Do(r)
	switch {
	case err == nil:
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK { // such as a version that does not run queries
			return fmt.Errorf("%w: %s", ErrNotStarted, response.Status)
		}
		err = receive(response.Body, send)
	case rpcretry.NotSent(err):
		err = fmt.Errorf("%w: %w", ErrNotStarted, err)
	default:
		err = workerLost(err)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func workerLost(err error) error {
	return problem.Hint(fmt.Errorf("the worker that was running the query became unavailable: %w", err), "check the workers with weir worker list, then run the query again")
}

// receive sends the rows of a worker's response on, and returns the outcome.
func receive(response io.Reader, send Send) error {
	in := bufio.NewReader(response)
	for {
		frameType, payload, err := readFrame(in)
		if err != nil {
			return workerLost(err)
		}
		if frameType == frameEnd {
			var result outcome
			if err := json.Unmarshal(payload, &result); err != nil {
				return fmt.Errorf("cannot read the completion status of the query: %w", err)
			}
			return result.err()
		}
		m := &weirv1.RunQueryResponse{}
		if err := proto.Unmarshal(payload, m); err != nil {
			return fmt.Errorf("cannot read the rows of the query: %w", err)
		}
		if err := send(m); err != nil {
			return err
		}
	}
}

func readFrame(in io.Reader) (frameType byte, payload []byte, err error) {
	var header [frameHeaderBytes]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return 0, nil, err
	}
	size := int64(binary.BigEndian.Uint32(header[1:]))
	if header[0] != frameRows && header[0] != frameEnd || size > maxFrameBytes {
		return 0, nil, fmt.Errorf("invalid frame (type %d, length %d bytes)", header[0], size)
	}
	buffer := bytes.NewBuffer(make([]byte, 0, min(size, 2*portionBytes)+bytes.MinRead))
	_, err = io.CopyN(buffer, in, size)
	return header[0], buffer.Bytes(), err
}
