//go:build !purego

#include "textflag.h"

DATA quotes<>+0(SB)/8, $0x2222222222222222
DATA quotes<>+8(SB)/8, $0x2222222222222222
GLOBL quotes<>(SB), RODATA|NOPTR, $16

DATA backslashes<>+0(SB)/8, $0x5c5c5c5c5c5c5c5c
DATA backslashes<>+8(SB)/8, $0x5c5c5c5c5c5c5c5c
GLOBL backslashes<>(SB), RODATA|NOPTR, $16

DATA spaces<>+0(SB)/8, $0x2020202020202020
DATA spaces<>+8(SB)/8, $0x2020202020202020
GLOBL spaces<>(SB), RODATA|NOPTR, $16

// func plainBlocks(b []byte) int
TEXT ·plainBlocks(SB), NOSPLIT, $0-32
	MOVQ  b_base+0(FP), SI
	MOVQ  b_len+8(FP), BX
	MOVOU quotes<>(SB), X0
	MOVOU backslashes<>(SB), X1
	MOVOU spaces<>(SB), X2
	LEAQ  -16(BX), DX           // the start of the last block, which may overlap the one before it
	XORQ  AX, AX

block:
	MOVOU    (SI)(AX*1), X3
	MOVO     X3, X4
	MOVO     X2, X5
	PCMPEQB  X0, X4
	PCMPGTB  X3, X5             // the comparison is signed, so bytes above 0x7f are below a space too
	PCMPEQB  X1, X3
	POR      X4, X3
	POR      X5, X3
	PMOVMSKB X3, CX
	TESTL    CX, CX
	JNZ      found
	CMPQ     AX, DX
	JEQ      none
	ADDQ     $16, AX
	CMPQ     AX, DX
	CMOVQGT  DX, AX
	JMP      block

found:
	BSFL CX, CX
	ADDQ CX, AX
	MOVQ AX, ret+24(FP)
	RET

none:
	MOVQ BX, ret+24(FP)
	RET
