// The BigInt.asUintN of QuickJS 2025-04-26 returns a negative value if the width is a multiple of 32.
import { define } from "./unsupported.ts"

const native = BigInt.asUintN

define(BigInt, {
  asUintN(bits: number, value: bigint) {
    const result = native(bits, value)
    return result < 0n ? result + (1n << BigInt(bits)) : result
  },
})
