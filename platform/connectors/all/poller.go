package all

import (
	"context"
	"encoding/json"

	"github.com/weirstream/weir/platform/record/connector"
)

// PolledSource describes how to poll a source that does not read a topic.
type PolledSource struct {
	Place   string // sources with the same value share a poller; empty if polling is not possible
	Options connector.Values
	Open    func() (connector.Poller, error)
}

// CanPoll reports whether new input for a connector's sources can be detected while they are not
// being read.
func CanPoll(kind string, options map[string]any) bool {
	c, err := find(kind)
	if err != nil || c.Source == nil || c.Source.Poller == nil {
		return kind == Topic
	}
	return c.Source.Poller.Requires == "" || options[c.Source.Poller.Requires] != nil
}

// Poller returns the poller for a source.
func Poller(ctx context.Context, env Environment, kind string, options json.RawMessage) (out PolledSource, err error) {
	s, err := Source(kind)
	if err != nil || s.Poller == nil {
		return out, err
	}
	if options, err = env.reveal(ctx, options); err != nil {
		return out, err
	}
	if out.Options, err = s.Spec.Read(options); err != nil {
		return out, connector.InvalidConfig(err)
	}
	e := env.env(ctx)
	out.Place = s.Poller.Place(e, out.Options)
	out.Open = func() (connector.Poller, error) { return s.Poller.Open(ctx, e, out.Options) }
	return out, nil
}
