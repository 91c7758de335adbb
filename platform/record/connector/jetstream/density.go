package jetstream

// density is how many records a message has had lately: the server counts messages, people records.
type density struct{ records, messages uint64 }

// densityOver is how many messages it looks back on, about.
const densityOver = 1024

// took adds messages and the number of records that they contain.
func (d *density) took(records, messages int) {
	d.records += uint64(records)
	d.messages += uint64(messages)
	if d.messages > 2*densityOver {
		d.records, d.messages = d.records/2, d.messages/2
	}
}

// of is about how many records so many messages hold, and as many as there are messages at least.
func (d *density) of(messages uint64) uint64 {
	if d.records <= d.messages {
		return messages
	}
	return uint64(float64(messages) * float64(d.records) / float64(max(d.messages, 1)))
}
