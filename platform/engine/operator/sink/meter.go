package sink

// silent is the status that users see for a slow server, until the connector reports a cause.
const silent = "waiting for a response"

// count adds the bytes that the writer has sent directly to the metrics. The lock is held.
func (o *Operator) count() {
	if sent := o.writerHooks.Sent; sent != nil {
		now := sent()
		o.ctx.Meter.BytesOut.Add(now - o.counted)
		o.counted = now
	}
}
