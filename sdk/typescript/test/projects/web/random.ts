/** Returns functions that make the same choices in Node.js and in the sandbox. */
export function choices(seed: number) {
  const pick = <T>(from: readonly T[]) => {
    seed = (seed * 48271) % 2147483647
    return from[seed % from.length] as T
  }
  const some = (counts: number[], next: () => string, separator = "") => Array.from({ length: pick(counts) }, next).join(separator)
  return { pick, some }
}
