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

	"github.com/weirstream/weir/platform/connectors/shared/messaging"
	"github.com/weirstream/weir/platform/record/connector"
	"github.com/weirstream/weir/platform/record/format"
)

const (
	digestBytes = 8
	maxSeenRows = 16384 // in a checkpoint, if the URL has a cursor
)

// The positions of a URL without a cursor, which tell whether it returns arrays.
const (
	placeList = "list"
	placeRow  = "row"
)

func digestOf(data []byte) [digestBytes]byte {
	sum := sha256.Sum256(data)
	return [digestBytes]byte(sum[:])
}

// poller requests a URL repeatedly.
type poller struct {
	*asker
	place    string // the cursor. Without one, placeList or placeRow
	tag      string // of the last response
	asked    time.Time
	answer   []json.RawMessage
	next     int
	reserved reservation
	// seen contains the digests of the received rows of the last response. With a cursor, empty responses do not count.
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
	if strings.Contains(p.url, placeholder) {
		if value, ok := member(item, p.after); ok {
			p.place = value
		}
	}
	digest := digestOf(item)
	p.seen = append(p.seen, digest[:]...)
	return messaging.Message{Record: format.Record{Value: item, TimeMicros: p.asked.UnixMicro()}}, nil
}

// Place implements messaging.PositionReporter.
func (p *poller) Place() string { return p.place }

func (p *poller) poll(ctx context.Context) error {
	if err := p.awaitServer(ctx); err != nil {
		return err
	}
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
	switch p.answer, p.next = p.split(body), 0; {
	case !follows:
		p.adoptDigest(body)
		p.keepDifference()
	case len(p.answer) > 0:
		return p.keepNewRows()
	}
	return nil
}

// adoptDigest converts a position that contains the digest of a whole response, or that digest and a number of rows.
func (p *poller) adoptDigest(body []byte) {
	if p.place == placeList || p.place == placeRow {
		return
	}
	sum, read := digestOf(body), 0
	digest := hex.EncodeToString(sum[:])
	if count, partly := bytes.CutPrefix(p.seen, []byte(digest)); digest == p.place {
		read = len(p.answer)
	} else if partly && len(count) == 4 {
		read = min(int(binary.BigEndian.Uint32(count)), len(p.answer))
	}
	p.place, p.seen = placeRow, nil
	for _, row := range p.answer[:read] {
		digest := digestOf(row)
		p.seen = append(p.seen, digest[:]...)
	}
}

// keepDifference removes as many copies of each row as the previous response contained.
func (p *poller) keepDifference() {
	switch {
	case p.listed:
		p.place = placeList
	case len(p.answer) == 0:
		return
	case p.place == placeList: // an error page, which must not replace the previous rows
		if digest := digestOf(p.answer[0]); bytes.HasSuffix(p.seen, digest[:]) {
			p.answer = nil
		}
		p.seen = slices.Clip(p.seen)
		return
	}
	p.removeSeen(true)
}

// keepNewRows removes the rows that the previous response also contained. Many servers include the row at the cursor.
func (p *poller) keepNewRows() error {
	hasCursor := func(row json.RawMessage) bool { _, ok := member(row, p.after); return ok }
	if p.place == "" && p.listed && !slices.ContainsFunc(p.answer, hasCursor) {
		return connector.Permanentf(nil, "no row in the response from %s has a value for the cursor field %s; set cursor_field to the field that supplies the value for %s", p.host, p.after, placeholder)
	}
	if !p.listed && !hasCursor(p.answer[0]) { // an error page, which must not replace the previous rows
		digest := digestOf(p.answer[0])
		p.seen = slices.Clip(bytes.TrimSuffix(p.Seen(), digest[:])) // a repeated page is recorded once
		return nil
	}
	p.removeSeen(false)
	return nil
}

// removeSeen removes the rows that were received before from the response, and forgets the other earlier rows. If counted is set, each
// earlier row accounts for one copy.
func (p *poller) removeSeen(counted bool) {
	previous := make(map[[digestBytes]byte]int, len(p.seen)/digestBytes)
	for rest := p.seen; len(rest) >= digestBytes; rest = rest[digestBytes:] {
		previous[[digestBytes]byte(rest)]++
	}
	p.seen = nil
	p.answer = slices.DeleteFunc(p.answer, func(row json.RawMessage) bool {
		digest := digestOf(row)
		if previous[digest] == 0 {
			return false
		}
		if p.seen = append(p.seen, digest[:]...); counted {
			previous[digest]--
		}
		return true
	})
}

// Seen implements messaging.Deduplicator.
func (p *poller) Seen() []byte {
	if !strings.Contains(p.url, placeholder) {
		return slices.Clip(p.seen)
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
