package pipelines

import (
	"context"
	"errors"
	"time"

	"github.com/weirstream/weir/platform/engine/operator/source"
	"github.com/weirstream/weir/platform/plan/planner"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/store/snapshot"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// readMessageRetention is how long a message for a stateful function is stored at least, so that the pipeline can return to a
// savepoint. A message that the pipeline has not read is stored indefinitely.
const readMessageRetention = 7 * 24 * time.Hour

// messagesOf returns the topic of a pipeline's function messages.
func (s *Service) messagesOf(p *catalog.Pipeline) (*catalog.Topic, bool) {
	t, ok := s.Catalog().Topic(p.Namespace, planner.MessagesTopic(p.Name))
	return t, ok && t.System == topics.SystemMessages
}

// messagePosition returns the position in that topic from which a pipeline restarts, or nil if it has read nothing.
func (s *Service) messagePosition(ctx context.Context, p *catalog.Pipeline) (connector.Position, error) {
	last := p.Job.Last
	if last == nil {
		return nil, nil
	}
	m, err := snapshot.ReadManifest(ctx, s.Options.Blobs, s.Options.ManifestName(p.UID, *last), snapshot.Digest(last.Manifest))
	if err != nil {
		return nil, err
	}
	splits := m.Items(planner.MessagesID, snapshot.KindSplit) // the topic has one partition
	if len(splits) == 0 {
		return nil, nil
	}
	item, err := snapshot.OpenItem(ctx, s.Options.Blobs, splits[0])
	if err != nil {
		return nil, err
	}
	progress, err := source.ProgressOf([]snapshot.Item{item})
	return connector.Position(progress.Splits["0"].Position), err
}

func (s *Service) hasUnreadMessages(ctx context.Context, p *catalog.Pipeline) (bool, error) {
	t, ok := s.messagesOf(p)
	if !ok {
		return false, nil
	}
	at, err := s.messagePosition(ctx, p)
	if err != nil {
		return false, err
	}
	return jetstream.HasUnread(ctx, s.Options.Topics.Conn(), topics.Convert(t), at)
}

// TrimMessages deletes the function messages that their pipelines have read, and that are older than readMessageRetention.
func (s *Service) TrimMessages(ctx context.Context) error {
	var errs []error
	for p := range s.Catalog().Pipelines("") {
		t, ok := s.messagesOf(p)
		if !ok {
			continue
		}
		at, err := s.messagePosition(ctx, p)
		errs = append(errs, err, s.Options.Topics.TrimRead(ctx, t, at, s.Options.Clock().Add(-readMessageRetention)))
	}
	return errors.Join(errs...)
}
