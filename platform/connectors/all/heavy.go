//go:build !light

package all

var leftOut map[string]bool
