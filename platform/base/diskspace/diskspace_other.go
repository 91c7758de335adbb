//go:build !unix

package diskspace

// Of returns 0, because the sizes are unknown on this system.
func Of(string) (total, free int64) { return 0, 0 }
