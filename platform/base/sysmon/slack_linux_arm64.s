#include "textflag.h"

TEXT ·handlerAddresses(SB), NOSPLIT, $0-16
	MOVD $handler<>(SB), R0
	MOVD R0, handler+0(FP)
	MOVD $restorer<>(SB), R0
	MOVD R0, restorer+8(FP)
	RET

TEXT handler<>(SB), NOSPLIT|NOFRAME, $0
	MOVD $29, R0            // PR_SET_TIMERSLACK
	MOVD ·slackNanos(SB), R1
	MOVD $167, R8           // prctl
	SVC
	RET

TEXT restorer<>(SB), NOSPLIT|NOFRAME, $0
	MOVD $139, R8 // rt_sigreturn, which restores all registers
	SVC
	UNDEF
