package nexmark

// random is Java's SplittableRandom: a sequence that is determined by its seed alone.
type random struct{ state uint64 }

const step = 0x9e3779b97f4a7c15

func (r *random) int64() int64 {
	r.state += step
	z := r.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return int64(z ^ z>>31)
}

func (r *random) int32() int32 {
	r.state += step
	z := r.state
	z = (z ^ z>>33) * 0x62a9d9ed799705f5
	return int32(((z ^ z>>28) * 0xcb24d0a5c88c35b3) >> 32)
}

// below draws a number from 0 to n-1.
func (r *random) below(n int32) int32 {
	if n&(n-1) == 0 {
		return r.int32() & (n - 1)
	}
	for {
		u := int32(uint32(r.int32()) >> 1)
		v := u % n
		if u+(n-1)-v >= 0 { // otherwise u is in the last, incomplete range, which would favor small numbers
			return v
		}
	}
}

// letter draws a letter from a to z. It is below(26) with a constant divisor, which the compiler optimizes.
func (r *random) letter() byte {
	for {
		u := uint32(r.int32()) >> 1
		v := u % 26
		if u+25-v < 1<<31 {
			return 'a' + byte(v)
		}
	}
}

// blank is below(13) == 0.
func (r *random) blank() bool {
	for {
		u := uint32(r.int32()) >> 1
		v := u % 13
		if u+12-v < 1<<31 {
			return v == 0
		}
	}
}

// double draws a number from 0 up to 1.
func (r *random) double() float64 { return float64(uint64(r.int64())>>11) * 0x1p-53 }

// skip skips draws that take one step each.
func (r *random) skip(draws uint64) { r.state += draws * step }
