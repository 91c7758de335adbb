// The files of this directory implement web APIs that QuickJS lacks. When weir bundles a script, it adds those that the script
// mentions (platform/tools/modulefile/webapis.go). Each returns what Node.js returns, or calls unsupported.

/**
 * Fails the current row. Libraries often catch errors and fall back to another answer, so the error is also an unhandled
 * rejection, which they cannot catch.
 */
export function unsupported(feature: string): never {
  const error = new Error(`${feature} is not supported in the sandbox`)
  Promise.reject(error)
  throw error
}

/** Defines properties as built-in ones are defined: writable, and not enumerable. */
export function define(target: object, properties: Record<string, unknown>) {
  for (const [name, value] of Object.entries(properties)) Object.defineProperty(target, name, { value, writable: true, configurable: true })
}

/** Returns a string in which unpaired surrogates are replaced. */
export const wellFormed = (value: unknown) => `${value}`.toWellFormed()
