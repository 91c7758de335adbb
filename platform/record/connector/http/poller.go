package http

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/platform/record/connector/database"
	"github.com/weirstream/weir/platform/record/connector/messaging"
	"github.com/weirstream/weir/platform/record/format"
)

const (
	digestBytes = 8
	maxSeenRows = 16384 // in a checkpoint
)

func digestOf(data []byte) [digestBytes]byte {
	sum := sha256.Sum256(data)
	return [digestBytes]byte(sum[:])
}

// poller requests a URL repeatedly.
type poller struct {
	*asker
	place    string
	tag      string // of the last response
	asked    time.Time
	answer   []json.RawMessage
	next     int
	reserved reservation
	// If the URL has a cursor, seen contains the digests of the received rows of the last response that had any.
	// Otherwise it is the result of Seen before the connection was opened.
	seen []byte
	// lacking is the field on the path to the list that the last response lacked. Some servers omit empty lists.
	lacking string
	listed  bool // the last response was an array
}

// Receive returns the next row of the last response, or sends a new request.
func (p *poller) Receive(ctx context.Context) (messaging.Message, error) {
	for p.next == len(p.answer) {
		select {
		case <-time.After(time.Until(p.asked.Add(p.every))):
		case <-ctx.Done():
			return messaging.Message{}, ctx.Err()
		}
		p.asked = time.Now()
		if err := p.refresh(ctx); err != nil {
			return messaging.Message{}, err
		}
	}
	item := p.answer[p.next]
	p.next++
	m := messaging.Message{Record: format.Record{Value: item, TimeMicros: p.asked.UnixMicro()}}
	if strings.Contains(p.url, placeholder) {
		if value, ok := member(item, p.after); ok {
			p.place = value
		}
		digest := digestOf(item)
		m.Place, p.seen = p.place, append(p.seen, digest[:]...)
	} else if p.next == len(p.answer) { // the whole response has been delivered
		m.Place = p.place
	}
	return m, nil
}

func (p *poller) poll(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, p.timeout)
	defer cancel()
	follows := strings.Contains(p.url, placeholder)
	at := p.url
	if follows {
		at = withCursor(at, p.place)
	}
	answer, err := p.ask(ctx, at, "Accept", "application/json", "If-None-Match", p.tag)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusNotModified || answer.StatusCode == http.StatusNoContent {
		return nil
	}
	body, err := p.readBody(answer.Body)
	if err != nil {
		return err
	}
	p.tag = answer.Header.Get("ETag")
	if len(bytes.TrimSpace(body)) == 0 { // like 204, it must not make the next response look changed
		return nil
	}
	if !follows {
		sum := digestOf(body)
		digest := hex.EncodeToString(sum[:])
		if digest == p.place {
			return nil
		}
		p.place = digest
	}
	p.answer, p.next = p.split(body), 0
	if !follows {
		if count, same := bytes.CutPrefix(p.seen, []byte(p.place)); same && len(count) == 4 {
			p.next = min(int(binary.BigEndian.Uint32(count)), len(p.answer))
		}
		p.seen = nil
	}
	if !follows || len(p.answer) == 0 {
		return nil
	}
	return p.keepNewRows()
}

// keepNewRows removes the rows that the previous response also contained. Many servers include the row at the cursor.
func (p *poller) keepNewRows() error {
	hasCursor := func(row json.RawMessage) bool { _, ok := member(row, p.after); return ok }
	if p.place == "" && p.listed && !slices.ContainsFunc(p.answer, hasCursor) {
		return database.Permanent(nil, "no row in the response from %s has a value for the cursor field %s; set cursor_field to the field that supplies the value for %s", p.host, p.after, placeholder)
	}
	if !p.listed && !hasCursor(p.answer[0]) { // an error page, which must not replace the previous rows
		digest := digestOf(p.answer[0])
		p.seen = slices.Clip(bytes.TrimSuffix(p.Seen(), digest[:])) // a repeated page is recorded once
		return nil
	}
	previous := make(map[[digestBytes]byte]bool, len(p.seen)/digestBytes)
	for rest := p.seen; len(rest) >= digestBytes; rest = rest[digestBytes:] {
		previous[[digestBytes]byte(rest)] = true
	}
	p.seen = nil
	p.answer = slices.DeleteFunc(p.answer, func(row json.RawMessage) bool {
		digest := digestOf(row)
		if previous[digest] {
			p.seen = append(p.seen, digest[:]...)
		}
		return previous[digest]
	})
	return nil
}

// Seen implements messaging.Deduplicator. Without a cursor, it returns the digest of a partly read response and the number
// of rows that have been read.
func (p *poller) Seen() []byte {
	if !strings.Contains(p.url, placeholder) && p.Waits() {
		return binary.BigEndian.AppendUint32([]byte(p.place), uint32(p.next))
	}
	return slices.Clip(p.seen[max(0, len(p.seen)-maxSeenRows*digestBytes):])
}

// split returns the rows of a response. A body that is not JSON is a single row, which the format accepts or rejects.
func (p *poller) split(body []byte) []json.RawMessage {
	body = bytes.TrimSpace(body)
	p.lacking, p.listed = "", false
	for _, name := range p.items {
		var object map[string]json.RawMessage
		if json.Unmarshal(body, &object) != nil {
			value := invalidMember(body, name)
			if value == nil {
				break
			}
			object = map[string]json.RawMessage{name: value}
		}
		if body = object[name]; body == nil {
			p.lacking = name
			break
		}
	}
	var list []json.RawMessage
	if len(body) == 0 || string(body) == "null" {
		return nil
	}
	if json.Unmarshal(body, &list) != nil {
		list = splitInvalidArray(body)
	}
	if list == nil {
		return []json.RawMessage{body}
	}
	p.listed = true
	return list
}

// member returns the value of a field as a string.
func member(item []byte, name string) (string, bool) {
	var object map[string]json.RawMessage
	if json.Unmarshal(item, &object) != nil || object[name] == nil || string(object[name]) == "null" {
		return "", false
	}
	var text string
	if json.Unmarshal(object[name], &text) != nil {
		text = string(object[name])
	}
	return text, true
}

// Waits reports whether the last response has more rows.
func (p *poller) Waits() bool { return p.next < len(p.answer) }

// Ack does nothing, because HTTP has no acknowledgments.
func (p *poller) Ack(uint64) error { return nil }

// Close closes idle connections, and releases the last response.
func (p *poller) Close() {
	p.client.CloseIdleConnections()
	p.reserved.release()
}
