package nats

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/platform/record/connector"
)

// After a change of the number of splits, each new split starts at the lowest of the previous positions, and skips the messages
// that their previous split has read.

// earlierSplits contains, for each earlier number of splits, the last sequence number that each of those splits has read.
type earlierSplits [][]uint64

// covers reports whether an earlier split has read a message.
func (e earlierSplits) covers(subject string, sequence uint64) bool {
	return slices.ContainsFunc(e, func(lasts []uint64) bool { return len(lasts) > 0 && sequence <= lasts[splitOf(subject, len(lasts))] })
}

// after returns the splits that have read beyond a sequence number, or nil.
func (e earlierSplits) after(sequence uint64) *earlierSplits {
	var rest earlierSplits
	for _, lasts := range e {
		known := slices.ContainsFunc(rest, func(other []uint64) bool { return slices.Equal(other, lasts) })
		if !known && slices.ContainsFunc(lasts, func(last uint64) bool { return last > sequence }) {
			rest = append(rest, lasts)
		}
	}
	if rest == nil {
		return nil
	}
	return &rest
}

// wasRead reports whether a split has read a message before the number of splits changed. It forgets the splits that it has passed.
func (p *position) wasRead(m *message) bool {
	if p.Earlier == nil {
		return false
	}
	read := m.subject != "" && p.Earlier.covers(m.subject, m.sequence)
	p.Earlier = p.Earlier.after(m.sequence)
	return read
}

// Settle implements connector.SourceHooks.Settle.
func (s *source) Settle(_ context.Context, at map[string]connector.Position) map[string]connector.Position {
	splits := s.splitList()
	if len(at) == 0 || s.stream == "" || slices.ContainsFunc(splits, func(split connector.Split) bool { return at[split.ID] != nil }) {
		return at
	}
	var earlier earlierSplits
	var positions []position
	lasts := make([]uint64, len(at))
	for id, text := range at {
		number, of := 1, 1
		_, _ = fmt.Sscanf(id, "%d-of-%d", &number, &of) // the ID of a single split does not match
		p, err := parsePosition(text)
		if err != nil || of != len(at) || number < 1 || number > of {
			return at
		}
		if lasts[number-1], positions = p.Last, append(positions, p); p.Earlier != nil {
			earlier = append(earlier, *p.Earlier...)
		}
	}
	lowest := slices.MinFunc(positions, func(a, b position) int { return cmp.Or(cmp.Compare(a.Last, b.Last), cmp.Compare(a.Anchor, b.Anchor)) })
	lowest.Earlier = append(earlier, lasts).after(lowest.Last)
	settled := map[string]connector.Position{}
	for _, split := range splits {
		settled[split.ID] = lowest.encode()
	}
	return settled
}
