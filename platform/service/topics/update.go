package topics

import (
	"cmp"
	"context"
	"fmt"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Update changes a topic's retention, first in the catalog and then in its stream. After a crash in
// between, repeating the call completes it.
func (s *Service) Update(ctx context.Context, r *weirv1.UpdateTopicRequest) (*weirv1.UpdateTopicResponse, error) {
	t, err := s.find("update", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	if t.System == SystemMessages || t.System == SystemReplies {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot update topic %s: the topic holds function messages, and Weir manages its retention", t.Name)
	}
	if err := checkLimits("update", t.Name, r.GetMaxAgeMs(), r.GetMaxBytes()); err != nil {
		return nil, err
	}
	next := *t
	if r.MaxAgeMs != nil {
		next.Retention.MaxAgeMs = int64(r.GetMaxAgeMs())
	}
	if r.MaxBytes != nil {
		next.Retention.MaxBytes = int64(r.GetMaxBytes())
	}
	c := &catalog.SetTopicRetention{At: s.now(), Namespace: t.Namespace, Name: t.Name, Retention: next.Retention}
	if c.Tiering, err = s.updatedTiering(ctx, t, r.GetTiering()); err != nil {
		return nil, err
	}
	next.Tiering = cmp.Or(c.Tiering, t.Tiering)
	if err := cmp.Or(s.checkMayTrim(ctx, &next), s.checkSleepingReaders(ctx, t, next.Retention)); err != nil {
		return nil, err
	}
	if _, err := s.options.Node.Propose(ctx, c); err != nil {
		return nil, err
	}
	if t, err = s.find("update", t.Namespace, t.Name); err != nil { // a concurrent call may have chosen the archive
		return nil, err
	}
	if err := jetstream.SetLimits(ctx, s.options.Conn, Convert(t)); err != nil {
		return nil, fmt.Errorf("cannot update topic %s: %w", t.Name, s.explain(err))
	}
	return &weirv1.UpdateTopicResponse{Topic: message(t), Warnings: s.tieringWarnings(c.Tiering)}, s.sync(ctx)
}
