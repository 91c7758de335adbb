package workertest

import (
	"context"
	"fmt"

	"github.com/weirstream/weir/abi"
	"github.com/weirstream/weir/abi/frame"
	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/engine/runtime"
	"github.com/weirstream/weir/platform/record/batch"
	"github.com/weirstream/weir/platform/record/element"
)

// OverWire returns a sender that encodes and decodes each batch as a connection between two workers does.
// Its signature matches worker.Options.WrapLocal.
func OverWire(to runtime.Sender, columns *schema.Schema) runtime.Sender {
	return &wireSender{to: to, columns: columns}
}

type wireSender struct {
	to      runtime.Sender
	columns *schema.Schema
	encoder frame.Encoder
}

// Send implements runtime.Sender.
func (s *wireSender) Send(ctx context.Context, e element.Element) error {
	if e.Kind == element.KindBatch {
		decoded, err := s.roundTrip(e.Batch)
		e.Batch.Release()
		if err != nil {
			return fmt.Errorf("wire encoding of %s: %w", s.columns, err)
		}
		e.Batch = decoded
	}
	return s.to.Send(ctx, e)
}

func (s *wireSender) roundTrip(b *batch.Batch) (*batch.Batch, error) {
	if err := frame.Check(s.columns, b.Columns, b.Physical()); err != nil {
		return nil, err
	}
	var rows frame.ExchangeRows
	b.Frame(&rows, new(frame.ExchangeOriginRows))
	encoded := s.encoder.AppendBatch(nil, new(frame.ExchangeHeader), s.columns, &rows)
	header, err := frame.ReadExchangeHeader(encoded)
	if err != nil {
		return nil, err
	}
	body := batch.NewBuffer(header.Size)
	copy(body.Bytes, encoded[abi.ExchangeHeaderSize:])
	decoded := batch.New(s.columns)
	if err := decoded.DecodeFrame(&header, body, new(frame.ExchangeRows)); err != nil {
		decoded.Release()
		return nil, err
	}
	return decoded, nil
}
