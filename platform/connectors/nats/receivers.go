package nats

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
)

// The server reports that a message has no receiver only if the message has a reply subject. The last token of that subject is the
// message's number since the previous Confirm. The report precedes the answer to the next flush.

// watchReceivers subscribes to the reports.
func (o *outbox) watchReceivers() (err error) {
	o.replyPrefix = o.nc.NewInbox() + "."
	o.replies = make(chan *nats.Msg, 4*messaging.MaxUnconfirmed) // subscribers can reply too
	_, err = o.nc.ChanSubscribe(o.replyPrefix+"*", o.replies)
	return err
}

// publish sends a message that no stream is expected to acknowledge.
func (o *outbox) publish(subject string, value []byte) error {
	m := nats.Msg{Subject: subject, Data: value}
	if o.replies != nil {
		m.Reply = o.replyPrefix + strconv.Itoa(len(o.sent))
	}
	o.sent = append(o.sent, sentMessage{subject: subject})
	return o.explain(o.nc.PublishMsg(&m))
}

// rejectUnreceived adds the flushed messages that nobody has received to the rejections. It returns an error instead if all messages
// have the same subject.
func (o *outbox) rejectUnreceived(sent []sentMessage, rejected messaging.Rejections) error {
	for len(o.replies) > 0 {
		m := <-o.replies
		i, err := strconv.Atoi(strings.TrimPrefix(m.Subject, o.replyPrefix))
		if err != nil || i < 0 || i >= len(sent) || len(m.Data) > 0 || m.Header.Get("Status") != "503" {
			continue
		}
		reason := fmt.Sprintf("no stream or subscriber at %s receives subject %s", o.url, sent[i].subject)
		if !o.routed {
			return connector.Permanentf(nil, "%s; correct the subject, create a stream for it, or set mandatory to false to discard such rows", reason)
		}
		rejected[i] = errors.New(reason)
	}
	return nil
}
