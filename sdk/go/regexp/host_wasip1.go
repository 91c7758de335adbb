package regexp

import (
	"unicode"
	"unsafe"
)

//go:wasmimport weir regexp_find
//go:noescape
func importFind(pattern, unicodeVersion, text string, limit uint32, offsets unsafe.Pointer, size uint32) int32

func hostFind(pattern, text string, limit int, offsets *[maxOffsets]int32) int {
	return int(importFind(pattern, unicode.Version, text, uint32(limit), unsafe.Pointer(offsets), 4*maxOffsets))
}
