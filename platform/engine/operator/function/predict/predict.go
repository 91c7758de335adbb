package predict

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/connectors/shared/endpoint"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/async"
	"github.com/weirstream/weir/platform/engine/operator/support/rowqueue"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/packed"
)

// New returns an operator whose clients use the given environment.
func New(endpoints func(context.Context) endpoint.Env) *rowqueue.Operator {
	return rowqueue.New(&model{endpoints: endpoints})
}

// model implements rowqueue.Worker. Its results are predictions.
type model struct {
	endpoints func(context.Context) endpoint.Env
	config    Config
	clients   *async.Endpoints
	format    *packed.Format
	column    int // of the input text
}

func (m *model) Open(ctx *operator.Context) (backlog int, err error) {
	if err := json.Unmarshal(ctx.Config, &m.config); err != nil {
		return 0, fmt.Errorf("read configuration: %w", err)
	}
	if m.endpoints == nil {
		return 0, fmt.Errorf("model %s cannot be called in this execution mode", m.config.Model)
	}
	m.clients = async.NewEndpoints(ctx, m.endpoints)
	if err := m.clients.Open(m.config.Model, m.config.Endpoint, 1); err != nil {
		return 0, err
	}
	m.format, m.column = packed.New(ctx.Inputs[0]), ctx.Inputs[0].Index(m.config.Column)
	return m.clients.Backlog(), nil
}

func (m *model) Begin(id []byte) rowqueue.Step {
	var prediction []byte
	return func(row *batch.Batch) ([]byte, *rowqueue.Wait, error) {
		text := &row.Columns[m.column]
		switch {
		case prediction != nil:
			return prediction, nil, nil
		case text.Null(0):
			return []byte{tagNull}, nil, nil
		}
		request, err := m.config.request(text.StringAt(0))
		return nil, &rowqueue.Wait{Call: func(ctx context.Context) error {
			key := sha256.Sum256(slices.Concat(id, request.Body))
			response, err := m.clients.Client(m.config.Model).Do(ctx, request, hex.EncodeToString(key[:16]))
			if err == nil {
				prediction, err = m.config.prediction(response)
			}
			return err
		}}, err
	}
}

func (m *model) Append(out *batch.Builder, row, prediction []byte) (bool, error) {
	if err := m.format.Read(row, out.Rows, 0); err != nil {
		return false, err
	}
	appendPrediction(out.Column(m.format.Len()), m.config.Task, prediction)
	return true, nil
}

func (m *model) Close() error {
	m.clients.Close()
	return nil
}
