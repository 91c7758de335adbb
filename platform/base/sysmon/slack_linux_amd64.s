#include "textflag.h"

TEXT ·handlerAddresses(SB), NOSPLIT, $0-16
	LEAQ handler<>(SB), AX
	MOVQ AX, handler+0(FP)
	LEAQ restorer<>(SB), AX
	MOVQ AX, restorer+8(FP)
	RET

TEXT handler<>(SB), NOSPLIT|NOFRAME, $0
	MOVQ $29, DI            // PR_SET_TIMERSLACK
	MOVQ ·slackNanos(SB), SI
	MOVQ $157, AX           // prctl
	SYSCALL
	RET

TEXT restorer<>(SB), NOSPLIT|NOFRAME, $0
	MOVQ $15, AX // rt_sigreturn, which restores all registers
	SYSCALL
	UNDEF
