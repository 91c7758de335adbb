package sandbox

import (
	"encoding/binary"
	"slices"
)

// Opcodes and types of the WebAssembly binary format.
const (
	opUnreachable = 0x00
	opBlock       = 0x02
	opLoop        = 0x03
	opIf          = 0x04
	opElse        = 0x05
	opEnd         = 0x0b
	opBr          = 0x0c
	opBrIf        = 0x0d
	opBrTable     = 0x0e
	opReturn      = 0x0f
	opDrop        = 0x1a
	opSelect      = 0x1b
	opLocalGet    = 0x20
	opLocalSet    = 0x21
	opLocalTee    = 0x22
	opGlobalGet   = 0x23
	opGlobalSet   = 0x24
	opI32Const    = 0x41
	opI32Eqz      = 0x45

	typeNone     = 0x40
	typeFunction = 0x60
	typeFuncref  = 0x70
	typeI32      = 0x7f
)

// Section IDs.
const (
	sectionCustom    = 0
	sectionType      = 1
	sectionFunction  = 3
	sectionTable     = 4
	sectionMemory    = 5
	sectionGlobal    = 6
	sectionExport    = 7
	sectionElement   = 9
	sectionCode      = 10
	sectionData      = 11
	sectionDataCount = 12
)

type code = []byte

func join(parts ...code) code { return slices.Concat(parts...) }

func unsigned(n int) code { return binary.AppendUvarint(nil, uint64(n)) }

func signed(n int64) code {
	var out code
	for ; n < -64 || n > 63; n >>= 7 {
		out = append(out, byte(n)|0x80)
	}
	return append(out, byte(n)&0x7f)
}

func sized(content code) code { return join(unsigned(len(content)), content) }

func section(id byte, entries ...code) code {
	return join(code{id}, sized(join(unsigned(len(entries)), join(entries...))))
}

func exportFunction(name string, index int) code {
	return join(sized(code(name)), code{0}, unsigned(index))
}

func module(sections ...code) code { return join(code("\x00asm\x01\x00\x00\x00"), join(sections...)) }
