package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/weirstream/weir/platform/connectors/shared/cdc"
	"github.com/weirstream/weir/platform/record/connector"
)

// Size limits and timeouts of the binlog stream.
const (
	maxPacket = 1<<24 - 1
	// beatEvery is the server's heartbeat interval. A server that is silent for much longer is considered unavailable.
	beatEvery  = 2 * time.Second
	silentFor  = 40 * time.Second
	longestLog = 1 << 30 // maximum event size, which is the server's own packet limit
)

// stream is the binlog stream from a server. One goroutine reads it.
type stream struct {
	server *Server
	socket net.Conn // including TLS, if enabled
	in     *cdc.Input
	room   []byte // for packets that are larger than the buffer
	parser *parser

	at  spot // after the last event
	end spot // of the log when the stream began
}

// spot is a location in the binlog of one server.
type spot struct {
	File string `json:"file"`
	At   uint64 `json:"at"`
}

// before reports whether s precedes o. File numbers eventually gain a digit.
func (s spot) before(o spot) bool {
	if s.File != o.File {
		return len(s.File) < len(o.File) || len(s.File) == len(o.File) && s.File < o.File
	}
	return s.At < o.At
}

// The command codes and flags of the replication protocol.
const (
	commandDump     = 0x12
	commandDumpGTID = 0x1e
	byGTID          = 4
)

// follow starts streaming the binlog after a position.
func (s *Server) follow(ctx context.Context, m *master, from position, wanted func(*replication.TableMapEvent) bool) (*stream, error) {
	c, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	f := &stream{server: s, parser: newParser(m.maria, wanted)}
	start := spot{At: 4}
	settings := fmt.Sprintf("SET @master_binlog_checksum = 'NONE', @source_binlog_checksum = 'NONE', @master_heartbeat_period = %d, @source_heartbeat_period = %d", beatEvery, beatEvery)
	if m.maria {
		settings += ", @mariadb_slave_capability = 4, @slave_gtid_strict_mode = 0, @slave_connect_state = " + text(from.GTIDs.String())
	} else {
		start = from.Spot
	}
	f.end, err = s.standing(ctx, c, m)
	if err == nil && (m.maria || from.Made != "") { // GTIDs are not binlog locations, and no event may follow for a long time
		var now position
		if now, err = s.position(ctx, c, m, f.end); now.GTIDs.String() == from.GTIDs.String() && now.Made == from.Made {
			f.end = spot{}
		}
	}
	if err != nil {
		c.hangUp()
		return nil, s.explain(err)
	}
	if f.socket, err = c.replaceForBinlog(ctx, settings); err != nil {
		return nil, s.explain(err)
	}
	f.in = cdc.NewInput(f.socket)
	packet, err := dump(start, from.Made)
	if err == nil {
		_, err = f.socket.Write(packet)
	}
	if err != nil {
		f.close()
		return nil, s.explain(err)
	}
	return f, nil
}

// dump returns the command that requests the binlog from a location, or all transactions except a GTID set.
func dump(start spot, but string) ([]byte, error) {
	le := binary.LittleEndian
	us := 1<<31 + rand.Uint32N(1<<31) // other replicas have low server IDs
	packet := []byte{0, 0, 0, 0}
	if but == "" {
		packet = le.AppendUint32(append(packet, commandDump), uint32(start.At))
		packet = append(le.AppendUint32(le.AppendUint16(packet, 0), us), start.File...)
	} else {
		made, err := parseGTIDSet(but)
		if err != nil {
			return nil, err
		}
		set := made.Encode()
		packet = le.AppendUint32(le.AppendUint16(append(packet, commandDumpGTID), byGTID), us)
		packet = le.AppendUint64(le.AppendUint32(packet, 0), 4) // the file is unknown
		packet = append(le.AppendUint32(packet, uint32(len(set))), set...)
	}
	size := len(packet) - 4
	packet[0], packet[1], packet[2] = byte(size), byte(size>>8), byte(size>>16)
	return packet, nil
}

// interrupt aborts reading when ctx is done, until stop is called.
func (f *stream) interrupt(ctx context.Context) (stop func() bool) { return interrupt(ctx, f.socket) }

// renewDeadline limits the next wait for the server, without undoing an interrupt.
func (f *stream) renewDeadline(ctx context.Context) error {
	return errors.Join(f.socket.SetReadDeadline(time.Now().Add(silentFor)), ctx.Err())
}

// packet returns the next packet, which is valid until the next call.
func (f *stream) packet() ([]byte, error) {
	if err := f.in.Advance(); err != nil {
		return nil, err
	}
	f.room = f.room[:0]
	for {
		head, err := f.in.Peek(4)
		if err != nil {
			return nil, err
		}
		size := int(head[0]) | int(head[1])<<8 | int(head[2])<<16
		if size < maxPacket && len(f.room) == 0 && size+4 <= f.in.Size() {
			body, err := f.in.Peek(size + 4)
			if err != nil {
				return nil, err
			}
			f.in.Peeked = size + 4
			return body[4:], nil
		}
		if _, err := f.in.Discard(4); err != nil {
			return nil, err
		}
		at := len(f.room)
		if at+size > longestLog {
			return nil, fmt.Errorf("%w: the size exceeds %d MiB", errEvent, longestLog>>20)
		}
		f.room = append(f.room, make([]byte, size)...)
		if _, err := io.ReadFull(f.in, f.room[at:]); err != nil {
			return nil, err
		}
		if size < maxPacket {
			return f.room, nil
		}
	}
}

// next returns the next event.
func (f *stream) next(ctx context.Context) (event, error) {
	if !f.in.Buffered() {
		if err := f.renewDeadline(ctx); err != nil {
			return event{}, err
		}
	}
	packet, err := f.packet()
	switch {
	case err != nil:
		return event{}, err
	case len(packet) == 0:
		return event{}, errEvent
	case packet[0] == 0xff:
		return event{}, f.server.refused(packet)
	case packet[0] == 0xfe && len(packet) < 9:
		return event{}, io.ErrUnexpectedEOF
	}
	e, err := f.parser.parse(packet[1:])
	if err != nil {
		return e, err
	}
	if rotate, ok := e.Event.(*replication.RotateEvent); ok {
		f.at = spot{string(rotate.NextLogName), rotate.Position}
	} else if e.Header.LogPos > 0 {
		f.at.At = uint64(e.Header.LogPos)
	}
	return e, nil
}

// behind reports whether events that existed when the stream began are still unread.
func (f *stream) behind() bool { return f.at.before(f.end) }

// fatal is the error with which a server ends a stream that it cannot continue.
const fatal = 1236

// binlogSettings occur in the text of a fatal error if the binlog still exists. The server has no other way to tell the causes apart.
var binlogSettings = []string{"max_allowed_packet", "GTID_MODE"}

// refused parses an error packet: the error number, the SQLSTATE after #, and the message.
func (s *Server) refused(packet []byte) error {
	if len(packet) < 9 {
		return errEvent
	}
	number, text := binary.LittleEndian.Uint16(packet[1:]), string(packet[9:])
	if number == fatal && slices.ContainsFunc(binlogSettings, func(name string) bool { return strings.Contains(text, name) }) {
		return connector.Permanentf(nil, "a setting keeps the server at %s from sending its binlog: %s; correct the setting and resume the pipeline, or apply it with --backfill", s.Address(), text)
	}
	if number == fatal && !strings.Contains(text, "server_id") && !strings.Contains(text, "server_uuid") {
		return lostChanges(&connector.DataLost{Split: changesSplit, Reason: "the binlog at the stored position is no longer available: " + text})
	}
	if number == needsPrivilege || number == accessDenied {
		return connector.Permanentf(nil, "user %q is not allowed to read the binlog; run GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO %s (%s)", s.User, "'"+s.User+"'", text)
	}
	return fmt.Errorf("the server closed the binlog stream: %s (%d)", text, number)
}

// close closes the connection.
func (f *stream) close() { _ = f.socket.Close() }
