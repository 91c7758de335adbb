package jetstream

// density tracks the recent number of records per message. The server counts messages, but users count records.
type density struct{ records, messages uint64 }

// densityOver is the approximate number of messages that density covers.
const densityOver = 1024

// took adds messages and the number of records that they contain.
func (d *density) took(records, messages int) {
	d.records += uint64(records)
	d.messages += uint64(messages)
	if d.messages > 2*densityOver {
		d.records, d.messages = d.records/2, d.messages/2
	}
}

// of estimates the number of records in a number of messages. The result is at least the number of messages.
func (d *density) of(messages uint64) uint64 {
	if d.records <= d.messages {
		return messages
	}
	return uint64(float64(messages) * float64(d.records) / float64(max(d.messages, 1)))
}
