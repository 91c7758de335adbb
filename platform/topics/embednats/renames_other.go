//go:build !linux

package embednats

func commitsRenamesEarly(string) bool { return false }
