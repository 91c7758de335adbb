package deadletters

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/base/problem"
	"github.com/weirstream/weir/platform/service/pipelines"
	"github.com/weirstream/weir/platform/topics/jetstream"
	"github.com/weirstream/weir/raftmeta/catalog"
)

// Limits on the reasons that a listing reports.
const (
	maxReasons     = 100
	maxReasonBytes = 200
)

// DeadLetters lists a pipeline's dead letters, by default oldest first, and counts them in total
// and by reason.
func (s *Service) DeadLetters(ctx context.Context, r *weirv1.ListDeadLettersRequest) (*weirv1.ListDeadLettersResponse, error) {
	p, err := s.Find("list dead letters of", r.GetNamespace(), r.GetName())
	if err != nil {
		return nil, err
	}
	l := &letterList{request: r, limit: int(cmp.Or(r.GetLimit(), DefaultLetters)), reasons: map[string]*weirv1.DeadLetterReason{}}
	if l.limit > MaxLetters {
		return nil, problem.Refuse(catalog.ErrInvalid, "cannot list the dead letters of pipeline %s: page size %d exceeds the limit of %d; request smaller pages, starting each page after the last ID of the previous one", p.Name, l.limit, MaxLetters)
	}
	if l.seen, err = s.lettersEnd(ctx, p); err == nil {
		l.note, err = s.lettersNote(ctx, p)
	}
	if err == nil {
		err = s.scan(ctx, p, 0, l.take)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list the dead letters of pipeline %s: %w", p.Name, err)
	}
	if err := s.sawLetters(ctx, p, l.seen); err != nil {
		return nil, fmt.Errorf("cannot mark the listed dead letters of pipeline %s as seen: %w", p.Name, err)
	}
	return l.answer(), nil
}

// lettersNote returns the record of a pipeline's replayed and deleted dead letters.
func (s *Service) lettersNote(ctx context.Context, p *catalog.Pipeline) (*note, error) {
	t, err := s.letterTopic(ctx, p)
	if err != nil || t == nil {
		return &note{}, err
	}
	last, err := s.journal(p, t).Last(ctx)
	if errors.Is(err, jetstream.ErrNoTopic) || err == nil && last.Data == nil {
		return &note{}, nil // there may be no letter yet, and so no stream
	}
	if err != nil {
		return nil, err
	}
	return readNote(last.Data)
}

// letterList collects the requested dead letters as they are read in order.
type letterList struct {
	request *weirv1.ListDeadLettersRequest
	limit   int
	note    *note
	seen    uint64 // how far the topic has been shown

	letters []*letter
	size    int
	total   uint64
	reasons map[string]*weirv1.DeadLetterReason
}

func (l *letterList) take(d *letter) error {
	if l.note.Gone.has(d.id) {
		return nil
	}
	d.replayed = l.note.Done.has(d.id)
	reason := reasonOf(d.reason)
	l.count(d, reason)
	r := l.request
	if !asked(r.GetReason(), reason) || r.GetOpen() && d.replayed {
		return nil
	}
	l.total++
	if d.id <= r.GetAfter() || r.GetBefore() != 0 && d.id >= r.GetBefore() {
		return nil
	}
	size := len(d.key) + len(d.value) + len(d.reason)
	if r.GetNewest() {
		l.letters, l.size = append(l.letters, d), l.size+size
		for len(l.letters) > l.limit || len(l.letters) > 1 && l.size > maxListBytes {
			first := l.letters[0]
			l.size -= len(first.key) + len(first.value) + len(first.reason)
			l.letters[0] = nil
			l.letters = l.letters[1:]
		}
		return nil
	}
	if len(l.letters) >= l.limit || l.size >= maxListBytes {
		l.seen = min(l.seen, d.id/letterRows-1)
		return nil
	}
	l.letters, l.size = append(l.letters, d), l.size+size
	return nil
}

func (l *letterList) count(d *letter, reason string) {
	c := l.reasons[reason]
	if c == nil {
		c = l.reasons[withoutDigits(reason)]
	}
	if c == nil && len(l.reasons) == maxReasons {
		l.reasons = alike(l.reasons)
		c = l.reasons[withoutDigits(reason)]
	}
	if c == nil {
		if len(l.reasons) == maxReasons {
			return
		}
		c = &weirv1.DeadLetterReason{Reason: reason}
		l.reasons[reason] = c
	}
	c.Letters++
	if !d.replayed {
		c.Open++
	}
	c.Operator, c.Newest = d.operator, pipelines.Timestamp(d.time)
}

func (l *letterList) answer() *weirv1.ListDeadLettersResponse {
	out := &weirv1.ListDeadLettersResponse{Total: l.total, Reasons: slices.SortedFunc(maps.Values(alike(l.reasons)), func(a, b *weirv1.DeadLetterReason) int {
		return cmp.Or(cmp.Compare(b.GetLetters(), a.GetLetters()), cmp.Compare(a.GetReason(), b.GetReason()))
	})}
	for _, d := range l.letters {
		out.Letters = append(out.Letters, d.message())
	}
	if l.request.GetNewest() {
		slices.Reverse(out.Letters)
	}
	return out
}

// maxAlike is the maximum number of reasons that are listed separately if they differ only in digits within names. int32 and
// int64 stay separate, but a thousand user names become one reason.
const maxAlike = 8

// alike merges large groups of reasons that differ only in digits within names.
func alike(reasons map[string]*weirv1.DeadLetterReason) map[string]*weirv1.DeadLetterReason {
	same := map[string][]*weirv1.DeadLetterReason{}
	for text, r := range reasons {
		same[withoutDigits(text)] = append(same[withoutDigits(text)], r)
	}
	out := map[string]*weirv1.DeadLetterReason{}
	for text, list := range same {
		if len(list) <= maxAlike {
			for _, r := range list {
				out[r.GetReason()] = r
			}
			continue
		}
		all := &weirv1.DeadLetterReason{Reason: text}
		for _, r := range list {
			all.Letters, all.Open = all.Letters+r.GetLetters(), all.Open+r.GetOpen()
			if all.Newest == nil || r.GetNewest().AsTime().After(all.GetNewest().AsTime()) {
				all.Operator, all.Newest = r.GetOperator(), r.GetNewest()
			}
		}
		out[text] = all
	}
	return out
}

// withoutDigits also masks the digits within names.
func withoutDigits(reason string) string {
	var out strings.Builder
	number := false
	for _, r := range reason {
		digit := '0' <= r && r <= '9'
		if !digit {
			out.WriteRune(r)
		} else if !number {
			out.WriteRune('#')
		}
		number = digit
	}
	return out.String()
}

// asked reports whether a reason matches the requested one, either exactly or as part of a merged reason.
func asked(wanted, reason string) bool {
	return wanted == "" || wanted == reason || wanted == withoutDigits(reason)
}

// reasonOf returns the part of an error text that rejections for the same reason share: the first line without numbers and
// quoted text. Digits within names, such as int64, are kept.
func reasonOf(text string) string {
	text, _, _ = strings.Cut(text, "\n")
	var out strings.Builder
	quote, number, name := rune(0), false, false
	for _, r := range text {
		digit := '0' <= r && r <= '9'
		switch {
		case quote != 0:
			if r == quote {
				quote = 0
				out.WriteRune(r)
			}
			continue
		case r == '"' || r == '`':
			quote = r
			out.WriteRune(r)
			out.WriteRune('…')
		case digit && !number && !name:
			out.WriteRune('#')
		case !digit || name:
			out.WriteRune(r)
		}
		name = unicode.IsLetter(r) || r == '_' || digit && name
		number = digit && !name
		if out.Len() >= maxReasonBytes {
			out.WriteRune('…')
			break
		}
	}
	return out.String()
}
