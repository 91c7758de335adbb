package sink

import (
	"encoding/binary"
	"strconv"

	topicconnector "github.com/weirstream/weir/platform/connectors/topic"
	"github.com/weirstream/weir/platform/engine/operator"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/element"
	"github.com/weirstream/weir/platform/store/snapshot"
)

// KindWatermark is the kind of the items that store the watermark of a topic sink's task at a barrier. Readers of the
// topic use the watermark only after its checkpoint is published, so it cannot overtake its rows.
//
//	time (8 bytes, little-endian) | element.Status (1 byte)
const KindWatermark = "sink-watermark"

const watermarkBytes = 9

// progress records the watermark of a sink for the readers of its topic.
type progress struct {
	inputs *element.Merger
	stored int64 // the watermark in the last checkpoint
}

// newProgress returns nil unless a sink writes rows with event time to a topic.
func newProgress(ctx *operator.Context, c *Config) *progress {
	if c.Connector != topicconnector.Name || ctx.Watermarks == nil || len(ctx.Watermarks.Sources) == 0 || ctx.Inputs[0].Equal(deadletter.Schema) {
		return nil
	}
	return &progress{inputs: element.NewMerger(len(ctx.Inputs)), stored: WatermarkOf(ctx.Restored).Time}
}

// Watermark causes a checkpoint if event time has advanced, even if there are no rows to write.
func (o *Operator) Watermark(input int, w element.Watermark) error {
	if p := o.progress; p != nil {
		if merged, changed := p.inputs.Update(input, w); changed && merged.Time > p.stored {
			o.ctx.Meter.Ripe.Add(1)
		}
	}
	return nil
}

// items returns the task's part of a checkpoint. p can be nil.
func (p *progress) items(task int) []snapshot.Item {
	if p == nil {
		return nil
	}
	w := p.inputs.Current()
	p.stored = w.Time
	data := append(binary.LittleEndian.AppendUint64(nil, uint64(w.Time)), byte(w.Status))
	return []snapshot.Item{{Kind: KindWatermark, Key: strconv.Itoa(task), Data: [][]byte{data}}}
}

// WatermarkOf merges the watermarks of a sink's tasks in a checkpoint. If there are none, the sink is idle at
// element.MinTime.
func WatermarkOf(items []snapshot.Item) element.Watermark {
	least, idle, active := element.MaxTime, element.MinTime, false
	for _, item := range items {
		if item.Kind != KindWatermark || len(item.Data) != 1 || len(item.Data[0]) < watermarkBytes {
			continue
		}
		at := int64(binary.LittleEndian.Uint64(item.Data[0]))
		if status := element.Status(item.Data[0][watermarkBytes-1]); status == element.Idle {
			idle = max(idle, at)
		} else if at != element.MaxTime {
			least, active = min(least, at), true
		}
	}
	if active {
		return element.Watermark{Time: least}
	}
	return element.Watermark{Time: idle, Status: element.Idle}
}
