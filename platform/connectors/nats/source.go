package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/abi/schema"
	"github.com/weirstream/weir/platform/connectors/shared/projection"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/connector/formatoptions"
	"github.com/weirstream/weir/platform/record/recordmeta"
)

// maxSplits is low because the server sends every matching message to each split.
const maxSplits = 64

// onlySplit is the ID of the split of a source that has one.
const onlySplit = "messages"

// source reads a subject or a stream.
type source struct {
	projection.Layout
	server          server
	stream, subject string
	splits          int
	latest, bounded bool
	skipLoss, sleep bool
	holds           map[string]position // nil unless the source replays another one's input
	sleepless       atomic.Bool
}

func newSource(env connector.Env, v connector.Values, columns *schema.Schema) (s *source, err error) {
	s = &source{stream: v.Text("stream"), subject: v.Text("subject"), splits: int(v.Number("splits")), latest: v.Text("start") == latest,
		bounded: v.Flag("bounded"), skipLoss: v.Text("on_data_lost") == string(connector.SkipLoss)}
	s.Rows, s.Options, s.NewDecoder = columns, formatoptions.Of(v), newDecoder
	if s.server, err = serverOf(sourceSpec, env, v); err != nil {
		return nil, err
	}
	if s.Value, s.Metadata, err = formatoptions.SplitMetadata(sourceSpec, v, columns, recordmeta.Column.CheckMessage); err != nil {
		return nil, err
	}
	switch {
	case s.splits < 1 || s.splits > maxSplits:
		err = sourceSpec.Fault("splits", "expected a number from 1 to %d, got %d", maxSplits, s.splits)
	case s.stream != "":
	case s.subject == "":
		err = sourceSpec.Fault("stream", "specify the 'stream' or 'subject' option")
	case s.bounded, s.splits > 1, slices.Contains(s.Metadata, recordmeta.Sequence):
		err = sourceSpec.Fault("stream", "this option is required for batch queries, bounded or parallel reads, and sequence numbers")
	}
	return s, err
}

func aboutSource(v connector.Values, columns *schema.Schema) (connector.SourceTraits, error) {
	traits := connector.SourceTraits{Bounded: v.Flag("bounded")}
	s, err := newSource(connector.Env{}, v, columns)
	if err == nil {
		err = cmp.Or(formatoptions.CheckRead(sourceSpec, v, v.Text("format"), s.Value), formatoptions.SetReadMode(sourceSpec, v, s.Value, &traits))
	}
	return traits, err
}

func openSource(ctx context.Context, env connector.Env, v connector.Values, columns *schema.Schema) (connector.Source, error) {
	s, err := newSource(env, v, columns)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	s.Format, s.Options.Warn, s.sleep = formatoptions.MessageFormat(v, s.Value), connector.WarningListener(ctx), v.Flag("sleep")
	return s, nil
}

func (s *source) splitList() []connector.Split {
	if s.splits == 1 {
		return []connector.Split{{ID: onlySplit}}
	}
	splits := make([]connector.Split, s.splits)
	for i := range splits {
		splits[i].ID = fmt.Sprintf("%d-of-%d", i+1, s.splits)
	}
	return splits
}

// splitOf returns the index of a subject's split. Checkpoints depend on it, so it must never change.
func splitOf(subject string, splits int) int {
	hash := uint64(14695981039346656037) // FNV-1a
	for i := range len(subject) {
		hash = (hash ^ uint64(subject[i])) * 1099511628211
	}
	return int((hash ^ hash>>32) % uint64(splits))
}

// Hooks implements connector.HookProvider.
func (s *source) Hooks() connector.SourceHooks {
	return connector.SourceHooks{Settle: s.Settle, Project: s.Project, Recover: s.Recover, ConcurrentOpen: true}
}

// Splits implements connector.Source.
func (s *source) Splits(context.Context) ([]connector.Split, error) { return s.splitList(), nil }

// Open implements connector.Source.
func (s *source) Open(ctx context.Context, split connector.Split, after connector.Position) (connector.Reader, error) {
	index := slices.Index(s.splitList(), split)
	if index < 0 {
		return nil, connector.Permanentf(nil, "split %q not found", split.ID)
	}
	decoder, err := newDecoder(s.Format, s.Value, s.Options)
	if err != nil {
		return nil, connector.InvalidConfig(err)
	}
	r := &reader{client: client{server: &s.server}, rows: newRows("nats:"+cmp.Or(s.stream, s.subject), s.Rows, decoder, s.Metadata, connector.CallerOf(ctx).Follows)}
	if s.stream == "" {
		return r.begin(ctx, &subjectFeed{reader: r, subject: s.subject, preview: connector.CallerOf(ctx).Once}, after)
	}
	f := &streamFeed{reader: r, source: s, split: index}
	if hold, ok := s.holds[split.ID]; ok {
		f.hold = &hold
	}
	return r.begin(ctx, f, after)
}

// checkRetention rejects the uses of a stream that would consume or miss its messages.
func (s *source) checkRetention(info *jetstream.StreamInfo) error {
	switch {
	case s.holds != nil:
		return requireLimits(info, "a replay")
	case s.splits > 1, s.bounded:
		return requireLimits(info, "a parallel or bounded read")
	case info.Config.Retention == jetstream.WorkQueuePolicy:
		return requireLimits(info, "the source")
	}
	return nil
}

// Recover implements connector.SourceHooks.Recover.
func (s *source) Recover(ctx context.Context, r *connector.Raw) error {
	if len(r.Key) == 0 && len(s.Metadata) > 0 {
		return errors.New("the table has metadata columns, but the dead letter does not contain the subject")
	}
	return s.Layout.Recover(ctx, r)
}

// Watched implements connector.Watched.
func (s *source) Watched() bool { return s.stream != "" && !s.sleepless.Load() }

// Close does nothing, because readers own the connections.
func (s *source) Close() error { return nil }
