package cli

import (
	"fmt"
	"strings"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
)

// streamNames returns the name of a topic's stream, or the range of names if it has several.
func streamNames(m *weirv1.GetTopicResponse) string {
	if s := m.GetStreams(); len(s) > 1 {
		return s[0].GetName() + " to " + s[len(s)-1].GetName()
	}
	return m.GetTopic().GetStream()
}

// consumeWith explains how to consume a topic, with a plain NATS client if possible.
func consumeWith(m *weirv1.GetTopicResponse) string {
	read := "weir topic read " + m.GetTopic().GetName()
	switch {
	case len(m.GetConsumeExamples()) > 0:
		return strings.Join(m.GetConsumeExamples(), "; in another terminal: ")
	case m.GetTopic().GetLayout() == weirv1.Layout_LAYOUT_RECORDS:
		return read + "; to use the NATS CLI, start the server with --nats-listen ADDRESS"
	}
	return read + "; NATS clients can only consume topics created with --layout records"
}

// printStreams prints the streams of a topic that has several.
func (a *app) printStreams(streams []*weirv1.StreamInfo) error {
	if len(streams) < 2 {
		return nil
	}
	fmt.Fprintln(a.env.Stdout)
	t := newTable("STREAM", "LEADER", ">MESSAGES", ">SIZE", ">FIRST SEQUENCE", ">LAST SEQUENCE")
	for _, s := range streams {
		t.row(s.GetName(), s.GetLeader(), count(s.GetMessages()), size(s.GetBytes()), fmt.Sprint(s.GetFirstSequence()), fmt.Sprint(s.GetLastSequence()))
	}
	return t.print(a.env.Stdout, a.out())
}
