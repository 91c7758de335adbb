package nats

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/weirstream/weir/platform/record/connector"
)

// position is the progress of a split. Times are the server's, in nanoseconds.
type position struct {
	// Last is the sequence number up to which all matching messages were read. It is valid if started is set.
	Last    uint64 `json:"-"`
	started bool
	// Anchor and AnchorTime identify the last matching message. Without one, Anchor precedes the start position.
	Anchor     uint64 `json:"anchor,omitempty"`
	AnchorTime int64  `json:"anchor_time,omitempty"`
	// Origin is the first matching message that was read.
	Origin  uint64 `json:"origin,omitempty"`
	Created int64  `json:"created,omitempty"` // of the stream
	// Existing is the stream's last sequence number when the source first started.
	Existing uint64 `json:"existing,omitempty"`
	// Deleted is the number of gaps in the stream when it was last checked.
	Deleted int `json:"deleted,omitempty"`
	// End is the last sequence number that a bounded source reads.
	End *uint64 `json:"end,omitempty"`
	// Earlier is set until the split has passed the positions from before a change of the number of splits.
	Earlier *earlierSplits `json:"earlier,omitempty"`
	// Keys is the number of subjects in a bucket.
	Keys uint64 `json:"keys,omitempty"`
}

// storedPosition adds the fields that released versions read and write.
type storedPosition struct {
	Place  string `json:"place,omitempty"`
	Stored int64  `json:"stored,omitempty"` // the time of the message at Place
	position
}

func parsePosition(text connector.Position) (position, error) {
	var s storedPosition
	if text == nil {
		return s.position, nil
	}
	err := json.Unmarshal(text, &s)
	if s.started = s.Place != ""; s.started && err == nil {
		s.Last, err = strconv.ParseUint(s.Place, 10, 64)
	}
	if err != nil {
		return s.position, connector.Permanentf(err, "invalid stream position %q", text)
	}
	if s.started && s.Created == 0 {
		s.Anchor, s.AnchorTime, s.Origin = s.Last, s.Stored, min(s.Last, 1)
	}
	return s.position, nil
}

func (p *position) encode() connector.Position {
	s := storedPosition{position: *p}
	if p.started {
		if s.Place = strconv.FormatUint(p.Last, 10); p.Anchor == p.Last {
			s.Stored = p.AnchorTime
		}
	}
	text, _ := json.Marshal(s) // it contains only numbers
	return text
}

// diverged reports whether the state of a stream proves that it was recreated or rolled back. The creation time counts
// only if the anchor cannot be compared, because a stream keeps its messages when it is moved to another server.
func (p *position) diverged(info *jetstream.StreamInfo) bool {
	switch state := &info.State; {
	case p.Last == 0:
		return false
	case p.Last > state.LastSeq:
		return true
	case p.AnchorTime != 0 && state.Msgs > 0 && state.FirstSeq <= p.Anchor:
		return state.FirstTime.UnixNano() > p.AnchorTime
	}
	return p.Created != 0 && recreated(info, max(p.Created, p.AnchorTime), info.State.FirstSeq == p.Last+1)
}

// recreated reports whether a stream was created after a time, in nanoseconds. Before version 2.15, NATS can assign a new creation
// time to an existing stream. That is assumed if its sequence numbers continue exactly, or if it has an older message.
func recreated(info *jetstream.StreamInfo, after int64, continues bool) bool {
	if info.Created.UnixNano() <= after || info.State.Msgs > 0 && info.State.FirstTime.Before(info.Created) {
		return false
	}
	var major, minor int
	_, _ = fmt.Sscanf(info.Config.Metadata["_nats.ver"], "%d.%d", &major, &minor) // older servers do not report it
	return !continues || major > 2 || minor >= 15
}

// lastReplaced reports whether the stream ends with another message that has the anchor's sequence number.
func (p *position) lastReplaced(state *jetstream.StreamState) bool {
	return p.Anchor == state.LastSeq && p.AnchorTime != 0 && state.Msgs > 0 && state.NumDeleted == 0 && state.LastTime.UnixNano() > p.AnchorTime
}

// maxPositionAge acts as the retention time of a stream that has a longer one, because it can be purged.
const maxPositionAge = time.Hour

// retentionUsed estimates how close the message after a position is to its removal, from 0 to 1.
func retentionUsed(info *jetstream.StreamInfo, last uint64, age time.Duration) float64 {
	c, state := &info.Config, &info.State
	if last+1 < state.FirstSeq {
		return 1
	}
	behind := float64(state.LastSeq) - float64(last)
	used := float64(age) / float64(min(cmp.Or(c.MaxAge, maxPositionAge), maxPositionAge))
	if c.MaxMsgs > 0 {
		used = max(used, behind/float64(c.MaxMsgs))
	}
	if c.MaxBytes > 0 {
		used = max(used, behind*float64(state.Bytes)/float64(max(state.Msgs, 1))/float64(c.MaxBytes))
	}
	return used
}
