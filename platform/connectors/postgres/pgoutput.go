package postgres

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// lsn is a position in a server's WAL.
type lsn uint64

func (l lsn) String() string { return fmt.Sprintf("%X/%X", uint64(l)>>32, uint32(l)) }

func parseLSN(text string) (lsn, error) {
	high, low, ok := strings.Cut(text, "/")
	h, err := strconv.ParseUint(high, 16, 32)
	l, err2 := strconv.ParseUint(low, 16, 32)
	if err = errors.Join(err, err2); err != nil || !ok {
		return 0, fmt.Errorf("invalid LSN %q", text)
	}
	return lsn(h<<32 | l), nil
}

// The messages of PostgreSQL's plugin pgoutput, version 1, by their first byte. They are
// described in its documentation under "Logical Replication Message Formats".
const (
	msgBegin    = 'B'
	msgCommit   = 'C'
	msgRelation = 'R'
	msgType     = 'Y'
	msgInsert   = 'I'
	msgUpdate   = 'U'
	msgDelete   = 'D'
	msgTruncate = 'T'
)

// microsTo2000 is the number of microseconds from 1970 to PostgreSQL's epoch.
const microsTo2000 = 946_684_800_000_000

// change is a decoded message. It shares the memory of the message's bytes, and reuses its own.
type change struct {
	kind     byte
	at       int64  // Begin: when it was committed, in microseconds since 1970
	lsn      lsn    // Begin: of the commit; Commit: after the commit
	xid      uint32 // Begin
	relation uint32
	named    relation // Relation
	was      []field  // Update, Delete: nil if the WAL has no old row
	whole    bool     // was contains all columns, not only the key
	is       []field  // Insert, Update
	emptied  []uint32 // Truncate: relations

	fields [2][]field
}

// relation is the WAL's description of a table, which precedes its first change.
type relation struct {
	name    string
	columns []relationColumn
}

type relationColumn struct {
	name       string
	oid        uint32 // of its type
	modifier   int32  // its length or precision
	identifies bool   // it is part of the replica identity
}

// field is a value of a row.
type field struct {
	text      []byte // nil means NULL
	unchanged bool   // an unchanged TOAST value
}

var errMessage = errors.New("invalid replication message")

// cursor parses bytes. Past their end, it returns zeros and records the overrun.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) take(n int) []byte {
	if n < 0 || n > len(c.rest) {
		c.bad, c.rest = true, nil
		return make([]byte, min(max(n, 0), 8))
	}
	b := c.rest[:n:n]
	c.rest = c.rest[n:]
	return b
}

func (c *cursor) byte() byte     { return c.take(1)[0] }
func (c *cursor) short() int     { return int(binary.BigEndian.Uint16(c.take(2))) }
func (c *cursor) word() uint32   { return binary.BigEndian.Uint32(c.take(4)) }
func (c *cursor) double() uint64 { return binary.BigEndian.Uint64(c.take(8)) }

func (c *cursor) text() string {
	end := bytes.IndexByte(c.rest, 0)
	if end < 0 {
		c.bad, c.rest = true, nil
		return ""
	}
	return string(c.take(end + 1)[:end])
}

// decode parses a message. For unused message types, only the kind is set.
func (m *change) decode(message []byte) error {
	c := cursor{rest: message}
	m.kind, m.was, m.is, m.whole, m.emptied = c.byte(), nil, nil, false, m.emptied[:0]
	switch m.kind {
	case msgBegin:
		m.lsn, m.at, m.xid = lsn(c.double()), int64(c.double())+microsTo2000, c.word()
	case msgCommit:
		c.take(1 + 8)
		m.lsn, m.at = lsn(c.double()), int64(c.double())+microsTo2000
	case msgRelation:
		m.relation = c.word()
		m.named = relation{name: c.text() + "." + c.text()}
		c.byte() // its replica identity
		for range c.short() {
			column := relationColumn{identifies: c.byte()&1 != 0, name: c.text(), oid: c.word(), modifier: int32(c.word())}
			if c.bad {
				break
			}
			m.named.columns = append(m.named.columns, column)
		}
	case msgInsert, msgUpdate, msgDelete:
		m.relation = c.word()
		for len(c.rest) > 0 && !c.bad {
			switch which := c.byte(); which {
			case 'K', 'O':
				m.whole = which == 'O'
				m.was = c.row(&m.fields[0])
			case 'N':
				m.is = c.row(&m.fields[1])
			default:
				c.bad = true
			}
		}
		if (m.is == nil) != (m.kind == msgDelete) || m.kind == msgDelete && m.was == nil {
			c.bad = true
		}
	case msgTruncate:
		n := int(c.word())
		c.byte() // CASCADE, RESTART IDENTITY
		for i := 0; i < n && !c.bad; i++ {
			m.emptied = append(m.emptied, c.word())
		}
	}
	if c.bad {
		return fmt.Errorf("%w: %.40q", errMessage, message)
	}
	return nil
}

func (c *cursor) row(room *[]field) []field {
	fields := (*room)[:0]
	for range c.short() {
		switch c.byte() {
		case 'n':
			fields = append(fields, field{})
		case 'u':
			fields = append(fields, field{unchanged: true})
		case 't':
			fields = append(fields, field{text: c.take(int(int32(c.word())))})
		default:
			c.bad = true
		}
		if c.bad {
			break
		}
	}
	if fields == nil {
		fields = []field{}
	}
	*room = fields
	return fields
}
