package mysql

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"strconv"
)

// mariaTypeBytes has the sizes of the MariaDB types that the binlog stores as BINARY, but SELECT returns as text.
var mariaTypeBytes = map[string]int{"uuid": 16, "inet4": 4, "inet6": 16}

// appendMariaType appends the text of a binlog value whose type is in mariaTypeBytes.
func appendMariaType(dst []byte, kind, logged string) ([]byte, error) {
	if len(logged) > mariaTypeBytes[kind] {
		return dst, fmt.Errorf("the value is %d bytes long, but type %s has %d", len(logged), kind, mariaTypeBytes[kind])
	}
	var b [16]byte // the binlog omits trailing zeros
	copy(b[:], logged)
	switch kind {
	case "inet4":
		return netip.AddrFrom4([4]byte(b[:4])).AppendTo(dst), nil
	case "inet6":
		return appendINET6(dst, b), nil
	}
	return fmt.Appendf(dst, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]), nil
}

// appendINET6 formats an address as MariaDB does. Unlike netip, MariaDB also abbreviates a single zero group, and writes
// IPv4-compatible addresses with dots.
func appendINET6(dst []byte, address [16]byte) []byte {
	var groups [8]uint16
	gapStart, gapLength, zeros := -1, 0, 0
	for i := range groups {
		if groups[i] = binary.BigEndian.Uint16(address[2*i:]); groups[i] != 0 {
			zeros = 0
		} else if zeros++; zeros > gapLength {
			gapStart, gapLength = i+1-zeros, zeros
		}
	}
	dotted := gapStart == 0 && (gapLength == 6 || gapLength == 5 && groups[5] == 0xffff)
	for i := 0; i < len(groups); i++ {
		if i == gapStart {
			dst, i = append(dst, "::"...), i+gapLength-1
			continue
		}
		if i > 0 && i != gapStart+gapLength {
			dst = append(dst, ':')
		}
		if dotted && i == 6 {
			return netip.AddrFrom4([4]byte(address[12:])).AppendTo(dst)
		}
		dst = strconv.AppendUint(dst, uint64(groups[i]), 16)
	}
	return dst
}
