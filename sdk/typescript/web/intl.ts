// The Intl namespace. Other files add the services that are implemented.
import { define, unsupported } from "./unsupported.ts"

export type Locales = string | readonly string[] | undefined

/** Returns the requested locale, which must be one of those that a service supports. The default is en-US. */
export function resolveLocale(service: string, locales: Locales, supported: string[]) {
  const wanted = [locales ?? []].flat()[0] ?? "en-US"
  return supported.find((name) => name.toLowerCase() === wanted.toLowerCase()) ?? unsupported(`${service} with the locale "${wanted}"`)
}

/** Fails if any of some options is set. */
export function rejectOptions(service: string, options: object, names: string) {
  for (const name of names.split(" ")) if (Reflect.get(options, name) !== undefined) unsupported(`${service} with the option ${name}`)
}

/** Defines a service, which can also be called without new. */
export function defineService(name: string, service: new (...args: never[]) => object) {
  define(service, { supportedLocalesOf: () => unsupported(`Intl.${name}.supportedLocalesOf`) })
  define(Intl, { [name]: new Proxy(service, { apply: (target, _, args) => Reflect.construct(target, args) }) })
}

define(globalThis, { Intl: {} })

// A library that does not find these would fall back to another answer. It can create them, but not use them.
for (const name of ["DisplayNames", "ListFormat", "Locale", "PluralRules", "RelativeTimeFormat", "Segmenter"]) {
  class Unsupported {}
  Object.setPrototypeOf(Unsupported.prototype, new Proxy({}, { get: () => unsupported(`Intl.${name}`) }))
  defineService(name, Unsupported)
}
