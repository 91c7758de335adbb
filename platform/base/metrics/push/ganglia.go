package push

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/weirstream/weir/platform/base/backoff"
)

// Constants of gm_protocol.x, Ganglia 3.1 and later.
const (
	gangliaMetadata    = 128
	gangliaStringValue = 133
	// gangliaSlopeBoth also applies to counters, because RRDtool's counters reject fractions.
	gangliaSlopeBoth = 3
)

const (
	// gangliaExpiryIntervals is the number of missed exports after which gmond deletes a metric.
	gangliaExpiryIntervals = 20
	// maxGangliaName leaves room for a checksum and an extension, because gmetad uses the name for a file.
	maxGangliaName = 200
	// An export pauses after every gangliaBurst metrics, so that it does not overflow gmond's receive buffer.
	gangliaBurst = 32
	gangliaPause = 2 * time.Millisecond
)

// ganglia sends two XDR datagrams per metric. Every export repeats the metadata, which gmond loses when it restarts.
//
//	metadata: 128 | host | name | spoof | type | name | units | slope | tmax | dmax | count | (key | value)...
//	value:    133 | host | name | spoof | format | value
type ganglia struct {
	address, prefix string
	every           time.Duration
}

func (g *ganglia) send(ctx context.Context, families []*dto.MetricFamily, _ time.Time) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "udp", g.address)
	if err != nil {
		return err
	}
	defer conn.Close()
	seconds, sent := uint32(cmp.Or(g.every, DefaultEvery).Seconds()), 0
	for s := range all(families) {
		name := g.name(&s)
		header := func(kind uint32) xdr { return xdr{}.integers(kind).strings(host, name).integers(0) }
		for _, datagram := range []xdr{
			header(gangliaMetadata).strings("double", name, "").integers(gangliaSlopeBoth, seconds, seconds*gangliaExpiryIntervals, 1).strings("GROUP", "weir"),
			header(gangliaStringValue).strings("%s", string(number(nil, s.value))),
		} {
			if _, err := conn.Write(datagram); err != nil {
				return err
			}
		}
		if sent++; sent%gangliaBurst == 0 && !backoff.Sleep(ctx, gangliaPause) {
			return fmt.Errorf("sent only %d metrics: %w", sent, ctx.Err())
		}
	}
	return nil
}

// name returns [PREFIX.]NAME.VALUE.VALUE. gmond copies names into XML without escaping, so special characters are replaced. A
// checksum then keeps different series apart.
func (g *ganglia) name(s *series) string {
	parts := []string{s.name}
	if g.prefix != "" {
		parts = []string{g.prefix, s.name}
	}
	for _, l := range s.labels {
		parts = append(parts, l.GetValue())
	}
	safe := make([]string, len(parts))
	for i, part := range parts {
		safe[i] = strings.Map(func(r rune) rune {
			if 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '-' {
				return r
			}
			return '_'
		}, part)
	}
	name := strings.Join(safe, ".")
	if name == strings.Join(parts, ".") && len(name) <= maxGangliaName {
		return name
	}
	return fmt.Sprintf("%.*s-%08x", maxGangliaName, name, crc32.ChecksumIEEE([]byte(strings.Join(parts, "\x00"))))
}

// xdr is a message in the encoding of RFC 4506.
type xdr []byte

func (x xdr) integers(values ...uint32) xdr {
	for _, v := range values {
		x = binary.BigEndian.AppendUint32(x, v)
	}
	return x
}

func (x xdr) strings(values ...string) xdr {
	for _, v := range values {
		x = append(x.integers(uint32(len(v))), v...)
		x = append(x, make([]byte, -len(v)&3)...)
	}
	return x
}
