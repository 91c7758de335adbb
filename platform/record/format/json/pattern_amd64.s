//go:build !purego

#include "go_asm.h"
#include "textflag.h"

DATA vectors<>+0(SB)/8, $0x2222222222222222 // quotes
DATA vectors<>+8(SB)/8, $0x2222222222222222
DATA vectors<>+16(SB)/8, $0x5c5c5c5c5c5c5c5c // backslashes
DATA vectors<>+24(SB)/8, $0x5c5c5c5c5c5c5c5c
DATA vectors<>+32(SB)/8, $0x2020202020202020 // spaces
DATA vectors<>+40(SB)/8, $0x2020202020202020
DATA vectors<>+48(SB)/8, $0x3030303030303030 // the digit 0
DATA vectors<>+56(SB)/8, $0x3030303030303030
DATA vectors<>+64(SB)/8, $0x7676767676767676 // sets the high bit of a byte above 9
DATA vectors<>+72(SB)/8, $0x7676767676767676
DATA vectors<>+80(SB)/8, $0x0a010a010a010a01 // combines two digits in the high byte
DATA vectors<>+88(SB)/8, $0x0a010a010a010a01
DATA vectors<>+96(SB)/8, $0x0001006400010064 // 100, 1
DATA vectors<>+104(SB)/8, $0x0001006400010064
DATA vectors<>+112(SB)/8, $0x0001271000012710 // 10000, 1
DATA vectors<>+120(SB)/8, $0x0001271000012710
DATA vectors<>+128(SB)/8, $0x0000000000000000 // with the next vector, a mask of the last n bytes
DATA vectors<>+136(SB)/8, $0x0000000000000000
DATA vectors<>+144(SB)/8, $0xffffffffffffffff
DATA vectors<>+152(SB)/8, $0xffffffffffffffff
GLOBL vectors<>(SB), RODATA|NOPTR, $160

// func matchPatterns(record *byte, at int, patterns []pattern) int
//
// It uses only SSE2. AX is the offset in the record. It advances only over bytes that are not zero, so no load exceeds the
// padding.
TEXT ·matchPatterns(SB), NOSPLIT, $0-48
	MOVQ  record+0(FP), SI
	MOVQ  at+8(FP), AX
	MOVQ  patterns_base+16(FP), DI
	MOVQ  patterns_len+24(FP), R8
	LEAQ  vectors<>(SB), R9
	MOVOU 0(R9), X4
	MOVOU 16(R9), X5
	MOVOU 32(R9), X6
	MOVOU 48(R9), X7
	MOVOU 64(R9), X8
	MOVOU 80(R9), X9
	MOVOU 96(R9), X10
	MOVOU 112(R9), X11
	XORQ  BX, BX

member:
	CMPQ BX, R8
	JEQ  done
	CMPB (SI)(AX*1), $0x20
	JNE  name
	INCQ AX

name:
	MOVOU    (SI)(AX*1), X0
	MOVOU    16(SI)(AX*1), X1
	MOVOU    pattern_name(DI), X2
	MOVOU    (pattern_name+16)(DI), X3
	PCMPEQB  X2, X0
	PCMPEQB  X3, X1
	PMOVMSKB X0, CX
	PMOVMSKB X1, DX
	SHLL     $16, DX
	ORL      DX, CX
	NOTL     CX
	TESTL    CX, pattern_mask(DI)
	JNZ      done
	MOVL     pattern_length(DI), CX
	ADDQ     CX, AX
	CMPB     (SI)(AX*1), $0x20
	JNE      value
	INCQ     AX

value:
	CMPB     (SI)(AX*1), $0x22
	JEQ      string
	CMPB     pattern_integers(DI), $0
	JEQ      done
	MOVOU    (SI)(AX*1), X0
	PSUBB    X7, X0
	PADDUSB  X8, X0
	PMOVMSKB X0, CX
	ORL      $0x10000, CX
	BSFL     CX, CX                   // the number of digits
	CMPL     CX, $1
	JB       done
	JEQ      digits
	CMPB     (SI)(AX*1), $0x30        // a leading zero is invalid
	JEQ      done

digits:
	ADDQ     CX, AX
	MOVOU    -16(SI)(AX*1), X0
	MOVOU    128(R9)(CX*1), X1
	PSUBB    X7, X0
	PAND     X1, X0
	PMULLW   X9, X0
	PSRLW    $8, X0                // 8 numbers of 2 digits
	PMADDWL  X10, X0               // 4 of 4
	PACKSSLW X0, X0
	PMADDWL  X11, X0               // 2 of 8
	MOVQ     X0, DX
	MOVL     DX, CX
	SHRQ     $32, DX
	IMULQ    $100000000, CX
	ADDQ     DX, CX
	MOVQ     CX, pattern_value(DI)

delimiter:
	MOVQ AX, pattern_end(DI)
	CMPB (SI)(AX*1), $0x2c
	JNE  brace
	INCQ AX
	INCQ BX
	ADDQ $pattern__size, DI
	JMP  member

string:
	CMPB pattern_strings(DI), $0
	JEQ  done
	INCQ AX
	MOVQ AX, pattern_value(DI)

block:
	MOVOU    (SI)(AX*1), X0
	ADDQ     $16, AX
	MOVO     X0, X1
	MOVO     X6, X2
	PCMPGTB  X0, X2              // the comparison is signed, so bytes above 0x7f are below a space too
	PCMPEQB  X4, X0
	PCMPEQB  X5, X1
	POR      X1, X0
	POR      X2, X0
	PMOVMSKB X0, CX
	TESTL    CX, CX
	JZ       block
	BSFL     CX, CX
	LEAQ     -15(AX)(CX*1), AX
	CMPB     -1(SI)(AX*1), $0x22
	JEQ      delimiter
	JMP      done

brace:
	CMPB (SI)(AX*1), $0x7d
	JNE  done
	INCQ BX

done:
	MOVQ BX, ret+40(FP)
	RET
