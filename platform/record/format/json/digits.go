package json

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"
)

// eightDigits returns the decimal digits of v, which is below 10^8, as bytes from 0 to 9. The first is the lowest byte.
func eightDigits(v uint64) uint64 {
	x := v/10000 | v%10000<<32
	high := x * 10486 >> 20 & 0x0000007f0000007f // divides both halves by 100
	x = high | (x-high*100)<<16
	high = x * 103 >> 10 & 0x000f000f000f000f // divides all quarters by 10
	return high | (x-high*10)<<8
}

// appendInt is equivalent to strconv.AppendInt with base 10, but can overwrite spare capacity.
func appendInt(dst []byte, v int64) []byte {
	switch u := uint64(v); {
	case u < 1e8:
		digits := eightDigits(u)
		zeros := bits.TrailingZeros64(digits|1<<56) / 8
		dst = binary.LittleEndian.AppendUint64(dst, (digits|each*'0')>>(8*zeros&63))
		return dst[:len(dst)-zeros]
	case u < 1e16:
		return binary.LittleEndian.AppendUint64(appendInt(dst, int64(u/1e8)), eightDigits(u%1e8)|each*'0')
	}
	return strconv.AppendInt(dst, v, 10)
}

// appendFloat64 is equivalent to strconv.AppendFloat with the shortest 'g' format.
//
// Most values in streams are short decimals. No two decimals of up to 15 digits round to the same float, so such a decimal
// for f is its shortest form.
func appendFloat64(dst []byte, f float64) []byte {
	const decimals, scale = 6, 1e6
	size := math.Abs(f)
	scaled := int64(size*scale + 0.5)
	if size < 1e-4 || size >= 1e9 || float64(scaled)/scale != size {
		return strconv.AppendFloat(dst, f, 'g', -1, 64)
	}
	if f < 0 {
		dst = append(dst, '-')
	}
	fraction := eightDigits(uint64(scaled%scale)) >> (8 * (8 - decimals))
	if size < 1e6 {
		if dst = appendInt(dst, scaled/scale); fraction == 0 {
			return dst
		}
		return appendFraction(append(dst, '.'), fraction)
	}
	start := len(dst)
	dst = appendInt(append(dst, 0), scaled/scale)
	exponent := byte(len(dst) - start - 2)
	dst[start], dst[start+1] = dst[start+1], '.'
	for dst = appendFraction(dst, fraction); dst[len(dst)-1] <= '0'; { // trailing zeros, and then the point
		dst = dst[:len(dst)-1]
	}
	return append(dst, 'e', '+', '0', '0'+exponent)
}

// appendFraction appends a result of eightDigits without its trailing zeros.
func appendFraction(dst []byte, digits uint64) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, digits|each*'0')
	return dst[:len(dst)-bits.LeadingZeros64(digits)/8]
}
