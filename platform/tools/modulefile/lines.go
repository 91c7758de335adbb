package modulefile

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
)

// linesOf converts a source map (version 3) to a form in which the engine can find the line of an error without reading
// all of it. sources is the list of sources as JSON. lines has four little-endian int32 values for each position in the
// code at which another source line starts, in ascending order: the line and column in the code (both 0-based), the
// index of the source, and the source line (1-based).
func linesOf(sourceMap []byte) (sources, lines []byte, err error) {
	var m struct {
		Sources  []string `json:"sources"`
		Mappings string   `json:"mappings"`
	}
	if err := json.Unmarshal(sourceMap, &m); err != nil {
		return nil, nil, fmt.Errorf("cannot read the source map: %w", err)
	}
	var now [4]int // generated column, source, source line and source column; each is delta-encoded
	last := [2]int{-1, -1}
	for line, text := range strings.Split(m.Mappings, ";") {
		now[0] = 0
		for i, segment := range strings.Split(text, ",") {
			moved := numbers(segment)
			for j := range min(len(moved), len(now)) {
				now[j] += moved[j]
			}
			if len(moved) < len(now) || i > 0 && last == [2]int{now[1], now[2]} {
				continue
			}
			last = [2]int{now[1], now[2]}
			for _, n := range []int{line, now[0], now[1], now[2] + 1} {
				lines = binary.LittleEndian.AppendUint32(lines, uint32(n))
			}
		}
	}
	sources, err = json.Marshal(m.Sources)
	return sources, lines, err
}

const base64Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

// numbers decodes a Base64 VLQ segment. Each digit has five bits, least significant first, and a sixth bit that marks a
// continuation. The lowest bit of a number is its sign.
func numbers(segment string) (out []int) {
	n, shift := 0, 0
	for _, c := range []byte(segment) {
		digit := strings.IndexByte(base64Digits, c)
		n |= (digit & 31) << shift
		if shift += 5; digit&32 != 0 {
			continue
		}
		if n&1 != 0 {
			n = -n
		}
		out = append(out, n/2)
		n, shift = 0, 0
	}
	return out
}
