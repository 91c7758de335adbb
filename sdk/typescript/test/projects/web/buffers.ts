// Generated calls of Buffer's methods.

const TEXTS = ["", "a", "aé", "\ufeffé€😀a", "\ud800x"]
const ENCODED = ["", "YQ==", "YW_-+/ x", "YQ=YQ", "Y", "61fF0", "61zz62"]
const NUMBERS = [0, 1, -1, 127, 128, -129, 65535, 2 ** 31, -(2 ** 31), 2 ** 40 + 5, -(2 ** 47), 1.5]
const ORDERED = "Int16 UInt16 Int32 Uint32 Int UInt Float Double".split(" ").flatMap((type) => [`${type}LE`, `${type}BE`])

export function bufferCalls(seed: number, attempt: (f: () => unknown) => unknown) {
  let state = seed
  const below = (n: number) => {
    state = (state * 48271) % 2147483647
    return state % n
  }
  const pick = <T>(values: readonly T[]) => values[below(values.length)] as T
  const bytes = (n = 12) => Buffer.from(Array.from({ length: below(n) }, () => pick([0, 97, 97, 0xc3, 0xa9, 0xff]))).subarray(below(2))
  const offsets = (n: number) => Array.from({ length: below(n + 1) }, () => below(9) - 1)
  const encoding = () => pick(["utf8", "UTF-16LE", "latin1", "ascii"])
  const binary = () => pick(["hex", "base64", "base64url"])
  const calls: (() => [string, ...unknown[]])[] = [
    () => ["from", pick(TEXTS), encoding()],
    () => ["from", pick(ENCODED), binary()],
    () => ["from", pick([bytes().toJSON(), [1, 257], 3, null])],
    () => ["byteLength", pick(TEXTS), encoding()],
    () => ["alloc", below(6) - 1, pick(TEXTS)],
    () => ["concat", [bytes(), bytes()], ...offsets(1)],
    () => ["toString", pick([encoding, binary])(), ...offsets(2)],
    () => [pick(["slice", "swap16", "swap32"]), ...offsets(2)],
    () => [pick(["indexOf", "lastIndexOf", "includes"]), pick([97, "é", bytes(3)]), ...offsets(1)],
    () => [pick(["copy", "compare", "equals"]), bytes(), ...offsets(4)],
    () => [pick(["write", "fill"]), pick(TEXTS), ...offsets(2), encoding()],
    () => [`read${pick([...ORDERED, "Int8", "BigInt64LE", "BigUInt64BE"])}`, below(4), below(7)],
    () => [`write${pick([...ORDERED, "UInt8"])}`, pick(NUMBERS), below(4), below(7)],
    () => [pick(["writeBigInt64BE", "writeBigUInt64LE"]), pick([-2n, 2n ** 63n])],
  ]
  return Array.from({ length: 200 }, () => {
    const [name, ...args] = pick(calls)()
    const on = typeof Reflect.get(bytes(), name) === "function" ? bytes() : Buffer
    const result = attempt(() => Reflect.get(on, name).apply(on, args))
    return JSON.stringify([name, args, result, on], (_, value) => (typeof value === "bigint" ? `${value}n` : value))
  })
}
