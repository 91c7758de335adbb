package redis

import (
	"fmt"
	"strconv"
	"strings"

	goredis "github.com/redis/go-redis/v9"
)

// entry is the ID of a stream entry: a time in milliseconds and a sequence number within that millisecond.
type entry struct{ time, number uint64 }

func (e entry) String() string { return fmt.Sprintf("%d-%d", e.time, e.number) }

func parseEntry(text string) (e entry, err error) {
	high, low, ok := strings.Cut(text, "-")
	if !ok {
		low = "0"
	}
	if e.time, err = strconv.ParseUint(high, 10, 64); err == nil {
		e.number, err = strconv.ParseUint(low, 10, 64)
	}
	return e, err
}

func (e entry) before(o entry) bool {
	return e.time < o.time || e.time == o.time && e.number < o.number
}

// position is the stored form of a cursor.
type position struct {
	Entry string  `json:"entry"`
	Added *uint64 `json:"added,omitempty"`
}

// cursor is a reader's position. Entry IDs are not consecutive, so a gap can only be detected by counting.
type cursor struct {
	at      entry  // the last entry that was read
	added   uint64 // the number of entries that were ever added up to and including at
	counted bool   // added is known
}

// streamInfo is the result of XINFO STREAM. The zero value describes a stream that does not exist.
type streamInfo struct {
	exists        bool
	first, last   entry // the oldest entry that is present, and the newest that was ever added
	maxDeleted    entry // the newest entry that XDEL removed; trimming does not change it
	added, length uint64
	counts        bool // the server reports added and maxDeleted, which Redis 7 introduced
}

func streamInfoOf(cmd *goredis.XInfoStreamCmd) (info streamInfo, err error) {
	x, err := cmd.Result()
	if _, text := reply(err); text == "ERR no such key" {
		return info, nil
	}
	if err != nil {
		return info, err
	}
	info = streamInfo{exists: true, added: uint64(x.EntriesAdded), length: uint64(x.Length), counts: x.MaxDeletedEntryID != ""}
	info.last, err = parseEntry(x.LastGeneratedID)
	if err == nil && x.FirstEntry.ID != "" {
		info.first, err = parseEntry(x.FirstEntry.ID)
	}
	if err == nil && info.counts {
		info.maxDeleted, err = parseEntry(x.MaxDeletedEntryID)
	}
	return info, err
}

// removed returns the number of entries that were trimmed or deleted.
func (s streamInfo) removed() uint64 { return s.added - s.length }

// passed reports whether all entries up to and including e were removed.
func (s streamInfo) passed(e entry) bool { return s.length == 0 || e.before(s.first) }

// check compares the cursor with the stream. It returns the cursor from which to continue and, if entries after the
// cursor were lost, the reason. Behind reports whether entries were known to follow the cursor. Entries that XDEL
// removed are not considered lost.
func (c cursor) check(s streamInfo, behind bool) (next cursor, loss string) {
	restart := cursor{added: s.removed(), counted: !s.exists || s.counts && s.maxDeleted == entry{}}
	switch {
	case !s.exists && c.at == entry{}:
		return restart, ""
	case !s.exists:
		return restart, "the stream was deleted"
	case s.last.before(c.at):
		return restart, fmt.Sprintf("the stream was recreated: it ends at %s, but the last entry read was %s", s.last, c.at)
	case !s.counts || c.at.before(s.maxDeleted):
		return cursor{at: c.at}, ""
	case c.at == s.last:
		return cursor{c.at, s.added, true}, ""
	case c.counted && (s.added <= c.added || s.passed(c.at) && s.removed() < c.added):
		return restart, fmt.Sprintf("the stream was recreated: its entry counter does not match the %d entries up to %s", c.added, c.at)
	case !s.passed(c.at):
		return c, ""
	case c.counted && s.removed() > c.added:
		loss = fmt.Sprintf("%d entries after %s were trimmed before they were read", s.removed()-c.added, c.at)
	case !c.counted && (behind || s.length == 0 && c.at != entry{}):
		loss = fmt.Sprintf("the stream was trimmed past %s before the following entries were read", c.at)
	}
	return cursor{c.at, s.removed(), true}, loss
}
