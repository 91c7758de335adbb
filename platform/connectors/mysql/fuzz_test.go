package mysql

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"testing"

	"github.com/go-mysql-org/go-mysql/replication"
)

// A malformed event is an error, not a panic.
func FuzzBinlogEvents(f *testing.F) {
	f.Add(byte(replication.QUERY_EVENT), []byte("\x01\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00s\x00TRUNCATE t"))
	f.Add(byte(replication.MARIADB_GTID_EVENT), []byte("\x05\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01"))
	f.Add(byte(replication.TABLE_MAP_EVENT), []byte("\x12\x00\x00\x00\x00\x00\x01\x00\x01s\x00\x01t\x00\x03\x08\x0f\xf6\x04\x14\x00\x0a\x02\x06"))
	f.Add(byte(replication.ROTATE_EVENT), []byte("\x04\x00\x00\x00\x00\x00\x00\x00log.000002"))
	f.Add(byte(replication.XID_EVENT), []byte("\x01"))
	frame := func(kind byte, body []byte) []byte {
		header := make([]byte, replication.EventHeaderSize)
		header[4] = kind
		binary.LittleEndian.PutUint32(header[9:], uint32(len(header)+len(body)))
		return append(header, body...)
	}
	format := append(append([]byte{4, 0}, make([]byte, 54)...), replication.EventHeaderSize)
	format = frame(byte(replication.FORMAT_DESCRIPTION_EVENT), append(format, bytes.Repeat([]byte{8}, 200)...))
	f.Fuzz(func(t *testing.T, kind byte, body []byte) {
		p := newParser(true, func(*replication.TableMapEvent) bool { return true })
		if _, err := p.parse(format); err != nil {
			t.Fatal(err)
		}
		if e, err := p.parse(frame(kind, body)); err == nil && !bytes.HasPrefix(body, e.body) {
			t.Errorf("the body of %q is %q", body, e.body)
		}
	})
}

func FuzzStatements(f *testing.F) {
	f.Add("/* x */ ALTER TABLE `s`.t ADD (a int, b int), CHANGE a b enum('x''') AFTER c")
	f.Add("RENAME TABLE t TO u, v TO t")
	f.Add("CONSTRAINT `f` FOREIGN KEY (`a`) REFERENCES `p` (`id`) ON DELETE CASCADE")
	f.Fuzz(func(t *testing.T, sql string) {
		s := subject{schema: "s", table: "t", columns: []string{"a"}, current: "s"}
		writesIndirectly(sql, s.current)
		replay([]definition{{Name: "a", Charset: "latin1", Inherits: true}, {Name: "c"}}, s.analyze(sql).clauses)
		if e := s.analyze(sql); e.reshaped && !e.altered || len(s.cascades(sql))+len(new(cascadeTable).parse(sql))+len(labels(sql)) > len(sql) {
			t.Errorf("%q: %+v", sql, e)
		}
	})
}

// Respacing keeps JSON valid.
func FuzzJSONSpacing(f *testing.F) {
	f.Add(`{"a":[1,"\u003c,:\\u003c\""]}`)
	f.Fuzz(func(t *testing.T, compact string) {
		if spaced := appendJSON(nil, compact); json.Valid([]byte(compact)) && !json.Valid(spaced) {
			t.Errorf("%q became %q", compact, spaced)
		}
	})
}
