//go:build !purego

#include "go_asm.h"
#include "textflag.h"

DATA vectors<>+0(SB)/8, $0x2222222222222222 // quotes
DATA vectors<>+8(SB)/8, $0x5c5c5c5c5c5c5c5c // backslashes
DATA vectors<>+16(SB)/8, $0x2020202020202020 // spaces
DATA vectors<>+24(SB)/8, $0x3030303030303030 // the digit 0
DATA vectors<>+32(SB)/8, $0x7676767676767676 // sets the high bit of a byte above 9
DATA vectors<>+40(SB)/8, $0x010a010a010a010a // 10, 1
DATA vectors<>+48(SB)/8, $0x0001006400010064 // 100, 1
DATA vectors<>+56(SB)/8, $0x0001271000012710 // 10000, 1
DATA vectors<>+64(SB)/8, $0x0000000000000000 // the 16 bytes at offset 64+n mask the last n bytes
DATA vectors<>+72(SB)/8, $0x0000000000000000
DATA vectors<>+80(SB)/8, $0xffffffffffffffff
DATA vectors<>+88(SB)/8, $0xffffffffffffffff
GLOBL vectors<>(SB), RODATA|NOPTR, $96

// The macros read at offset AX of the text at SI, and jump to done unless it matches the pattern at DI. AX advances only over
// bytes that are not zero, so no load exceeds the padding.

#define LOAD_VECTORS \
	LEAQ         vectors<>(SB), R9 \
	VPBROADCASTQ 0(R9), Y4 \
	VPBROADCASTQ 8(R9), Y5 \
	VPBROADCASTQ 16(R9), Y6 \
	VPBROADCASTQ 24(R9), Y7 \
	VPBROADCASTQ 32(R9), Y8 \
	VPBROADCASTQ 40(R9), Y9 \
	VPBROADCASTQ 48(R9), Y10 \
	VPBROADCASTQ 56(R9), Y11

// NAME skips the name, and one space on each side of it.
#define NAME \
	CMPB      (SI)(AX*1), $0x20 \
	JNE       2(PC) \
	INCQ      AX \
	VMOVDQU   (SI)(AX*1), Y0 \
	VPCMPEQB  pattern_name(DI), Y0, Y0 \
	VPMOVMSKB Y0, CX \
	NOTL      CX \
	TESTL     CX, pattern_mask(DI) \
	JNZ       done \
	ADDL      pattern_length(DI), AX \
	CMPB      (SI)(AX*1), $0x20 \
	JNE       2(PC) \
	INCQ      AX

// INTEGER reads up to 16 digits without a leading zero into DX. It combines them into numbers of 2, 4, 8 and 16 digits.
#define INTEGER \
	CMPB       pattern_integers(DI), $0 \
	JEQ        done \
	VPXOR      (SI)(AX*1), X7, X0 \
	VPADDUSB   X8, X0, X0 \
	VPMOVMSKB  X0, CX \
	ORL        $0x10000, CX \
	BSFL       CX, CX \
	TESTL      CX, CX \
	JZ         done \
	CMPB       (SI)(AX*1), $0x30 \
	JNE        3(PC) \
	CMPL       CX, $1 \
	JNE        done \
	ADDQ       CX, AX \
	VPXOR      -16(SI)(AX*1), X7, X0 \
	VPAND      64(R9)(CX*1), X0, X0 \
	VPMADDUBSW X9, X0, X0 \
	VPMADDWD   X10, X0, X0 \
	VPACKSSDW  X0, X0, X0 \
	VPMADDWD   X11, X0, X0 \
	VMOVQ      X0, DX \
	MOVL       DX, CX \
	SHRQ       $32, DX \
	IMULQ      $100000000, CX \
	ADDQ       CX, DX

// STRING skips a plain string, and leaves the offset of its content in DX. VPCMPGTB is signed, so bytes above 0x7f are below
// a space too.
#define STRING \
	CMPB      pattern_strings(DI), $0 \
	JEQ       done \
	INCQ      AX \
	MOVQ      AX, DX \
block: \
	VMOVDQU   (SI)(AX*1), Y0 \
	ADDQ      $32, AX \
	VPCMPGTB  Y0, Y6, Y2 \
	VPCMPEQB  Y5, Y0, Y1 \
	VPCMPEQB  Y4, Y0, Y0 \
	VPOR      Y1, Y0, Y0 \
	VPOR      Y2, Y0, Y0 \
	VPMOVMSKB Y0, CX \
	TESTL     CX, CX \
	JZ        block \
	BSFL      CX, CX \
	LEAQ      -31(AX)(CX*1), AX \
	CMPB      -1(SI)(AX*1), $0x22 \
	JNE       done

// func matchPatterns(record *byte, at int, patterns []pattern) int
TEXT ·matchPatterns(SB), NOSPLIT, $0-48
	MOVQ record+0(FP), SI
	MOVQ at+8(FP), AX
	MOVQ patterns_base+16(FP), DI
	MOVQ patterns_len+24(FP), R8
	LOAD_VECTORS
	XORQ BX, BX

member:
	CMPQ BX, R8
	JEQ  done
	NAME
	CMPB (SI)(AX*1), $0x22
	JEQ  string
	INTEGER

delimiter:
	MOVQ DX, pattern_value(DI)
	MOVQ AX, pattern_end(DI)
	CMPB (SI)(AX*1), $0x2c
	JNE  brace
	INCQ AX
	INCQ BX
	ADDQ $pattern__size, DI
	JMP  member

string:
	STRING
	JMP delimiter

brace:
	CMPB (SI)(AX*1), $0x7d
	JNE  done
	INCQ BX

done:
	VZEROUPPER
	MOVQ BX, ret+40(FP)
	RET

// func matchColumn(text *byte, p *pattern, next []int, values *int64, delimiter byte) int
TEXT ·matchColumn(SB), NOSPLIT, $0-64
	MOVQ    text+0(FP), SI
	MOVQ    p+8(FP), DI
	MOVQ    next_base+16(FP), R10
	MOVQ    next_len+24(FP), R8
	MOVQ    values+40(FP), R11
	MOVBLZX delimiter+48(FP), R12
	LOAD_VECTORS
	XORQ    BX, BX

record:
	CMPQ BX, R8
	JEQ  done
	MOVQ (R10)(BX*8), AX
	NAME
	CMPB (SI)(AX*1), $0x22
	JEQ  string
	INTEGER

matched:
	CMPB (SI)(AX*1), R12
	JNE  done
	INCQ AX
	MOVQ AX, (R10)(BX*8)
	MOVQ DX, (R11)(BX*8)
	INCQ BX
	JMP  record

string:
	STRING
	JMP matched

done:
	VZEROUPPER
	MOVQ BX, ret+56(FP)
	RET
