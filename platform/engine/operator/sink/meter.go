package sink

import "github.com/weirstream/weir/platform/record/connector"

// silent is what people hear of a server that takes long, before a connector knows more.
const silent = "waiting for a response"

// count adds what the writer has sent at once; the lock is held.
func (o *Operator) count() {
	if w, ok := o.writer.(connector.ByteCounter); ok {
		now := w.Sent()
		o.ctx.Meter.BytesOut.Add(now - o.counted)
		o.counted = now
	}
}
