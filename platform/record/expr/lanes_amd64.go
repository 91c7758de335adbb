package expr

import "golang.org/x/sys/cpu"

// The SIMD kernels in lanes_amd64.s. n is a positive multiple of 16.

//go:noescape
func addReals(dst, a, b *float64, n int)

//go:noescape
func subtractReals(dst, a, b *float64, n int)

//go:noescape
func multiplyReals(dst, a, b *float64, n int)

const lanes = 16

// byLanes computes the rows that fill whole lanes, and returns their number.
func byLanes(op byte, dst, a, b []float64) int {
	n := len(dst) &^ (lanes - 1)
	if n == 0 || !cpu.X86.HasAVX {
		return 0
	}
	_, _ = a[n-1], b[n-1]
	switch op {
	case '+':
		addReals(&dst[0], &a[0], &b[0], n)
	case '-':
		subtractReals(&dst[0], &a[0], &b[0], n)
	default:
		multiplyReals(&dst[0], &a[0], &b[0], n)
	}
	return n
}
