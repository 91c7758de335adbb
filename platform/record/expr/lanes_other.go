//go:build !amd64

package expr

// byLanes computes no rows, because this architecture has no SIMD kernels.
func byLanes(byte, []float64, []float64, []float64) int { return 0 }
