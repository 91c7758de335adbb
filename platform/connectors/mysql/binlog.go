package mysql

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	gomysql "github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

var errEvent = errors.New("invalid binlog event")

// event is a decoded binlog event.
type event struct {
	*replication.BinlogEvent
	body []byte // without header and checksum
}

// parser decodes binlog events with go-mysql.
type parser struct {
	library   *replication.BinlogParser
	checksums bool
}

// newParser returns a parser that decodes row images only for the tables that wanted accepts.
func newParser(maria bool, wanted func(*replication.TableMapEvent) bool) *parser {
	p := replication.NewBinlogParser()
	if p.SetFlavor(gomysql.MySQLFlavor); maria {
		p.SetFlavor(gomysql.MariaDBFlavor)
	}
	p.SetTimestampStringLocation(time.UTC)
	p.SetRenderJSONAsMySQLText(true)
	p.SetPayloadDecoderConcurrency(1)
	p.SetRowsEventDecodeFunc(func(e *replication.RowsEvent, data []byte) error {
		at, err := e.DecodeHeader(data)
		if err != nil || !wanted(e.Table) {
			return err
		}
		// The column readers apply signedness. With the bitmap, the library builds a map for every row.
		signedness := e.Table.SignednessBitmap
		e.Table.SignednessBitmap = nil
		defer func() { e.Table.SignednessBitmap = signedness }()
		return e.DecodeData(at, data)
	})
	return &parser{library: p}
}

// parse decodes one event. The result does not share memory with message.
func (p *parser) parse(message []byte) (e event, err error) {
	defer recoverInvalid(&err)
	message = bytes.Clone(message)
	header := new(replication.EventHeader)
	if err := header.Decode(message); err != nil {
		return e, fmt.Errorf("%w: %w", errEvent, err)
	}
	e = event{&replication.BinlogEvent{Header: header, RawData: message}, message[replication.EventHeaderSize:]}
	end := len(message) - replication.BinlogChecksumLength
	switch header.EventType {
	case replication.ROTATE_EVENT: // may precede the format description that says whether it has a checksum
		if crc32.ChecksumIEEE(message[:end]) == binary.LittleEndian.Uint32(message[end:]) {
			e.body = message[replication.EventHeaderSize:end]
		}
		e.Event = new(replication.RotateEvent)
		return e, e.Event.Decode(e.body)
	case replication.HEARTBEAT_EVENT, replication.HEARTBEAT_LOG_EVENT_V2, replication.PREVIOUS_GTIDS_EVENT, replication.MARIADB_GTID_LIST_EVENT:
		return e, nil // only their position matters
	default:
	}
	if e.BinlogEvent, err = p.library.Parse(message); err == nil && uncompressColumnTypes(e.Event) {
		e.BinlogEvent, err = p.library.Parse(message)
	}
	if err != nil {
		if detailed := (*replication.EventError)(nil); errors.As(err, &detailed) { // whose text includes the row data
			return e, fmt.Errorf("%w: %s at offset %d: %.60s", errEvent, header.EventType, header.LogPos, detailed.Err)
		}
		return e, fmt.Errorf("%w: %w", errEvent, err)
	}
	if format, ok := e.Event.(*replication.FormatDescriptionEvent); ok {
		p.checksums = format.ChecksumAlgorithm == replication.BINLOG_CHECKSUM_ALG_CRC32
	} else if p.checksums {
		e.body = message[replication.EventHeaderSize:end]
	}
	return e, nil
}

// recoverInvalid turns a panic into an error, because go-mysql does not check the bounds of malformed events.
func recoverInvalid(err *error) {
	if cause := recover(); cause != nil {
		*err = fmt.Errorf("%w: %v", errEvent, cause)
	}
}

// The types of MariaDB's COMPRESSED columns.
const (
	typeCompressedBlob    = 140
	typeCompressedVarchar = 141
)

// uncompressColumnTypes rewrites the types of COMPRESSED columns in a table map's bytes to the plain types with
// the same framing, so that go-mysql can skip their values. It reports whether the event must be parsed again.
func uncompressColumnTypes(e replication.Event) (changed bool) {
	table, ok := e.(*replication.TableMapEvent)
	if !ok {
		return false
	}
	for i, kind := range table.ColumnType {
		switch kind {
		case typeCompressedBlob:
			table.ColumnType[i], changed = gomysql.MYSQL_TYPE_BLOB, true
		case typeCompressedVarchar:
			table.ColumnType[i], changed = gomysql.MYSQL_TYPE_VARCHAR, true
		}
	}
	return changed
}

// parseGTIDSet parses a MySQL GTID set. It returns nil for an empty string.
func parseGTIDSet(text string) (set *gomysql.MysqlGTIDSet, err error) {
	if text != "" {
		set = &gomysql.MysqlGTIDSet{}
		err = set.Update(text)
	}
	return set, err
}
