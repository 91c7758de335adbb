package deadletters

import (
	"context"
	"errors"
	"fmt"
	"github.com/weirstream/weir/abi/frame"
	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/engine/operator/support/deadletter"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/service/pipelines/backfill"
	"github.com/weirstream/weir/platform/service/topics"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
	"slices"
)

// DeleteLetters deletes dead letters, which are then neither listed nor replayed. A message can
// contain several, and it is removed with the last of them unless a pipeline reads the topic.
func (s *Service) DeleteLetters(ctx context.Context, r *weirv1.DeleteDeadLettersRequest) (*weirv1.DeleteDeadLettersResponse, error) {
	p, err := s.Find("delete dead letters of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	what := "delete dead letters of pipeline " + p.Name
	ids := slices.Clone(r.GetIds())
	slices.Sort(ids)
	ids = slices.Compact(ids)
	switch {
	case len(ids) > MaxReplayIDs:
		return nil, problem.Refuse(catalog.ErrInvalid, "%s: %d IDs were specified, but the limit is %d; instead of listing IDs, specify a reason or the highest ID to delete", what, len(ids), MaxReplayIDs)
	case len(ids) == 0 && r.GetUpTo() == 0:
		return nil, problem.Hint(problem.Refuse(catalog.ErrInvalid, "%s: specify either a list of IDs or the highest ID to delete", what), "specify the highest ID that you have reviewed")
	case len(ids) > 0:
		if err := s.missing(ctx, p, ids, what); err != nil {
			return nil, err
		}
	}
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return &weirv1.DeleteDeadLettersResponse{}, err
	}
	b, err := s.openReplay(ctx, p, t, connector.AssumePublished)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	out := &weirv1.DeleteDeadLettersResponse{}
	previous := uint64(0)
	err = s.scan(ctx, p, 0, func(l *letter) error {
		if previous == 0 {
			b.done, b.gone = b.done.since(l.id), b.gone.since(l.id)
		}
		_, named := slices.BinarySearch(ids, l.id)
		all := len(ids) == 0 && l.id <= r.GetUpTo() && asked(r.GetReason(), reasonOf(l.reason)) && (!r.GetReplayed() || b.done.has(l.id))
		if (named || all) && !b.gone.has(l.id) {
			b.gone = b.gone.add(l.id)
			out.Letters++
		}
		b.gone = b.gone.join(previous, l.id)
		previous = l.id
		return nil
	})
	if err == nil && out.Letters > 0 {
		if runs := len(b.done) + len(b.gone); runs > maxIDRuns {
			return nil, problem.Hint(problem.Refuse(catalog.ErrTooLarge, "%s: the IDs of the replayed and deleted dead letters would form %d separate ranges, but at most %d can be tracked", what, runs, maxIDRuns), "to reduce the number of ranges, delete the remaining dead letters between them")
		}
		err = b.append(ctx, &note{Done: b.done, Gone: b.gone})
	}
	expired := len(ids) == 0 && r.GetReason() == "" && !r.GetReplayed()
	if err == nil {
		err = s.markHandled(ctx, p, t, expired)
	}
	if err == nil && s.OnDelete != nil {
		err = s.OnDelete(ctx, p, expired)
	}
	if err == nil && out.Letters > 0 {
		err = errors.Join(s.dropMessages(ctx, p, t, b.gone), s.Options.Topics.Acknowledge(ctx))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return out, nil
}

// dropMessages deletes the messages whose dead letters have all been deleted.
func (s *Service) dropMessages(ctx context.Context, p *catalog.Pipeline, t *catalog.Topic, gone idRuns) error {
	if users, err := s.Users(ctx, t.Namespace, t.Name); err != nil || len(users.Readers) > 0 {
		return err
	}
	// Otherwise, the messages would count as dropped before they were viewed.
	end, err := s.lettersEnd(ctx, p)
	if err == nil {
		err = s.sawLetters(ctx, p, end)
	}
	if err != nil {
		return err
	}
	topic := topics.Convert(t).Normalize()
	var whole []uint64
	key := catalog.Key(p.Namespace, p.Name)
	err = s.Options.Topics.Scan(ctx, topic, topics.Range{UntilEnd: true}, func(m topics.Message) error {
		if !gone.has(m.Sequence * letterRows) { // if its first row belongs to another pipeline, the message is kept anyway
			return nil
		}
		rows, own := rowsOf(m.Data, key)
		for row := range rows {
			if !own || !gone.has(m.Sequence*letterRows+uint64(row)) {
				return nil
			}
		}
		whole = append(whole, m.Sequence)
		return nil
	})
	if err != nil {
		return err
	}
	return jetstream.DeleteMessages(ctx, s.Options.Topics.Conn(), topic, whole)
}

// rowsOf counts the dead letters in a message, and reports whether all of them belong to the pipeline and can be
// removed. Removing the record of a retraction would reopen its error.
func rowsOf(data []byte, pipeline string) (rows int, own bool) {
	stored, _, err := frame.DecodeStored(data, nil)
	if err != nil || !stored.Schema.Equal(deadletter.Schema) {
		return 1, false
	}
	for row := range stored.Rows {
		if _, closes := deadletter.ErrorID(column(stored.Columns, "key").BytesAt(row), column(stored.Columns, "decoded").Bool(row)); closes {
			return stored.Rows, false
		}
		if writer := column(stored.Columns, "pipeline").StringAt(row); writer != pipeline && writer != pipeline+backfill.Suffix {
			return stored.Rows, false
		}
	}
	return stored.Rows, true
}
