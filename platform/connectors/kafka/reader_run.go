package kafka

import (
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

// decodeRun decodes up to room records of the current record batch together, and reports whether there were any. It stops
// before a record that requires more than its value to be decoded, and leaves all errors to decode.
func (r *reader) decodeRun(fetch *connector.Fetch, room int) bool {
	if len(r.cfg.Metadata) > 0 {
		return false
	}
	var run [format.MaxRunRecords]struct {
		offset, millis int64
		bytes, unread  int
	}
	var rec entry
	ahead, next := r.page, max(r.page.from, r.resumed, r.pos.Offset)
	for i := range min(room, len(run)) {
		if ahead.read(&rec) != nil || rec.offset < next || r.last >= 0 && rec.offset >= r.last || (r.follows || r.cfg.Framed) && rec.count > 0 || !r.runs.Add(rec.value) {
			break
		}
		run[i].offset, run[i].millis, next = rec.offset, rec.millis, rec.offset+1
		run[i].bytes, run[i].unread = len(rec.key)+len(rec.value), len(ahead.body)
	}
	rows := r.runs.Decode(r.rows.Builder)
	if rows == 0 {
		return false
	}
	for i := range rows {
		rec.millis = run[i].millis
		r.rows.EndRead(rec.micros(), uint64(run[i].offset), 0)
		fetch.Bytes += run[i].bytes
	}
	p, last := &r.page, run[rows-1]
	p.body, p.left, p.at = p.body[len(p.body)-last.unread:], p.left-int32(rows), last.offset+1
	r.pos.Offset, r.pos.Last = p.at, recordStamp{last.offset, last.millis}
	return true
}
