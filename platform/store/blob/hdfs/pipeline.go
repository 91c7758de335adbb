package hdfs

import (
	"bytes"
	"context"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// The NameNode assigns blocks to a stopped DataNode for about ten minutes, and the client library cannot exclude that node.
// After a failed write, sessions therefore probe the DataNodes of each block, and remove the unreachable ones from the request
// that sets up the write pipeline. The NameNode then adds the missing replicas, as it does for Hadoop's own client.

const (
	// probeFor is how long after a failed write the DataNodes are probed. It exceeds the NameNode's default timeout.
	probeFor     = 15 * time.Minute
	probeTimeout = 3 * time.Second
	// probeValidFor is how long the result of a probe is reused.
	probeValidFor = 30 * time.Second
)

// dataNodes records which DataNodes are reachable. It is safe for concurrent use.
type dataNodes struct {
	mu        sync.Mutex
	failed    time.Time       // when a write last failed
	probed    time.Time       // when reachable was last emptied
	reachable map[string]bool // by address
}

func (d *dataNodes) noteFailure() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed, d.probed = time.Now(), time.Time{}
}

func (d *dataNodes) requireProbes() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Since(d.failed) < probeFor
}

func (d *dataNodes) probe(ctx context.Context, dial Dialer, address string) bool {
	d.mu.Lock()
	if time.Since(d.probed) > probeValidFor {
		d.probed, d.reachable = time.Now(), map[string]bool{}
	}
	results := d.reachable
	reachable, known := results[address]
	d.mu.Unlock()
	if known {
		return reachable
	}
	bounded, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dial(bounded, "tcp", address)
	if err == nil {
		conn.Close()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if ctx.Err() == nil {
		results[address] = err == nil
	}
	return err == nil
}

// pipelineConn is a connection to the first reachable DataNode of a block. It connects when the request is written.
type pipelineConn struct {
	net.Conn
	first     string // the address of the DataNode that the NameNode lists first
	hostnames bool
	reachable func(address string) bool
	connect   func(address string) (net.Conn, error)
	deadline  time.Time
}

func (c *pipelineConn) Write(p []byte) (int, error) {
	if c.Conn != nil {
		return c.Conn.Write(p)
	}
	address, request := bypassUnreachable(c.first, p, c.hostnames, c.reachable)
	conn, err := c.connect(address)
	if err != nil {
		return 0, err
	}
	c.Conn = conn
	if err = conn.SetDeadline(c.deadline); err == nil {
		_, err = conn.Write(request)
	}
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (c *pipelineConn) SetDeadline(t time.Time) error {
	if c.Conn != nil {
		return c.Conn.SetDeadline(t)
	}
	c.deadline = t
	return nil
}

func (c *pipelineConn) Close() error {
	if c.Conn != nil {
		return c.Conn.Close()
	}
	return nil
}

// The request that sets up a write pipeline lists the DataNodes after the one that receives it:
//
//	version 28 (2 bytes) | operation 80 | varint length | OpWriteBlockProto
var writeBlockHeader = []byte{0, 28, 80}

// Field numbers in Hadoop's datatransfer.proto and hdfs.proto.
const (
	targetsField  = 2 // of OpWriteBlockProto
	idField       = 1 // of DatanodeInfoProto
	ipField       = 1 // of DatanodeIDProto, as are the following
	hostnameField = 2
	portField     = 4
)

// bypassUnreachable returns the address to which a request is sent, and the request without the unreachable DataNodes. It
// returns its arguments if no DataNode is reachable, or if the request is of another kind, such as a SASL handshake.
func bypassUnreachable(first string, request []byte, hostnames bool, reachable func(address string) bool) (string, []byte) {
	rest, isWrite := bytes.CutPrefix(request, writeBlockHeader)
	message, n := protowire.ConsumeBytes(rest)
	if !isWrite || n != len(rest) {
		return first, request
	}
	head := ""
	if reachable(first) {
		head = first
	}
	var kept []byte
	for len(message) > 0 {
		number, _, size := protowire.ConsumeField(message)
		if size < 0 {
			return first, request
		}
		field, keep := message[:size], true
		if message = message[size:]; number == targetsField {
			address := addressOf(fieldOf(field, targetsField), hostnames)
			if keep = reachable(address); keep && head == "" {
				head, keep = address, false
			}
		}
		if keep {
			kept = append(kept, field...)
		}
	}
	if head == "" {
		return first, request
	}
	return head, protowire.AppendBytes(slices.Clone(writeBlockHeader), kept)
}

// addressOf returns the data transfer address in a DatanodeInfoProto.
func addressOf(info []byte, hostname bool) string {
	id := fieldOf(info, idField)
	host := fieldOf(id, ipField)
	if hostname {
		host = fieldOf(id, hostnameField)
	}
	port, _ := protowire.ConsumeVarint(fieldOf(id, portField))
	return net.JoinHostPort(string(host), strconv.FormatUint(port, 10))
}

// fieldOf returns the content of a length-delimited field, the encoded value of any other field, or nil.
func fieldOf(message []byte, field protowire.Number) []byte {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if number == field {
			_, _, tag := protowire.ConsumeTag(message)
			value := message[tag:size]
			if kind == protowire.BytesType {
				value, _ = protowire.ConsumeBytes(value)
			}
			return value
		}
		message = message[size:]
	}
	return nil
}
