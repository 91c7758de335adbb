// Intl.Collator and localeCompare, for Latin text in the root collation order of CLDR, which English uses.
import { defineService, type Locales, rejectOptions, resolveLocale } from "./intl.ts"
import { define, unsupported } from "./unsupported.ts"

const PRIMARY = "\t\n\v\f\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz"
const ACCENTS = "\u0301\u0300\u0306\u0302\u030c\u030a\u0308\u030b\u0303\u0307\u0327\u0328\u0304"
const ZERO = PRIMARY.indexOf("0")
const LEVELS = { base: [0], accent: [0, 1], case: [0, 2], variant: [0, 1, 2] }

/** Returns the weights of a text's letters, accents and cases. */
function weights(text: string, numeric: boolean) {
  const [letters, accents, cases]: [number[], number[], number[]] = [[], [], []]
  for (const [token] of text.normalize("NFD").matchAll(numeric ? /\d+|./gsu : /./gsu)) {
    const accent = ACCENTS.indexOf(token)
    accents.push(accent + 1)
    if (accent >= 0) continue
    const lower = token.toLowerCase()
    cases.push(Number(lower !== token))
    if (numeric && /\d/.test(token)) {
      const digits = token.replace(/^0+/, "")
      letters.push(ZERO, digits.length, ...Array.from(digits, Number))
    } else if (PRIMARY.includes(lower)) letters.push(PRIMARY.indexOf(lower))
    else unsupported(`comparing the character "${token}" by locale`)
  }
  return [letters, accents, cases]
}

class Collator {
  readonly compare: (a: unknown, b: unknown) => number

  constructor(locales?: Locales, options: Intl.CollatorOptions = {}) {
    resolveLocale("Intl.Collator", locales, ["en", "en-US", "en-GB", "en-CA"])
    rejectOptions("Intl.Collator", options, "caseFirst collation ignorePunctuation")
    const levels = LEVELS[options.sensitivity ?? "variant"]
    this.compare = (a, b) => {
      if (`${a}` === `${b}`) return 0
      const [left, right] = [a, b].map((text) => weights(`${text}`, Boolean(options.numeric))) as [number[][], number[][]]
      for (const level of levels) {
        const [x, y] = [left[level], right[level]] as [number[], number[]]
        for (let i = 0; i < x.length || i < y.length; i++) if (x[i] !== y[i]) return Math.sign((x[i] ?? -1) - (y[i] ?? -1))
      }
      return 0
    }
  }
}

/** Returns a locale-aware case conversion. Only a few languages differ from the default one. */
const localized = (convert: (this: string) => string) =>
  function (this: string, locales?: Locales) {
    const [locale = ""] = [locales ?? []].flat()
    return /^(az|el|hy|lt|tr)\b/i.test(locale) ? unsupported(`case conversion with the locale "${locale}"`) : convert.call(this)
  }

defineService("Collator", Collator)
define(String.prototype, {
  localeCompare(this: string, other: unknown, locales?: Locales, options?: Intl.CollatorOptions) {
    return new Collator(locales, options).compare(this, other)
  },
  toLocaleLowerCase: localized(String.prototype.toLowerCase),
  toLocaleUpperCase: localized(String.prototype.toUpperCase),
})
