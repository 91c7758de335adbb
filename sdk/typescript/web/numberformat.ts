// Intl.NumberFormat and toLocaleString for decimals, percentages and a few currencies in English.
import { defineService, type Locales, rejectOptions, resolveLocale } from "./intl.ts"
import { define, unsupported } from "./unsupported.ts"

const SERVICE = "Intl.NumberFormat"
const CURRENCIES = new Map(Object.entries({ USD: "$", EUR: "€", GBP: "£" }))

class NumberFormat {
  readonly format: (value: number | bigint) => string

  constructor(locales?: Locales, options: Intl.NumberFormatOptions = {}) {
    this.format = (value) => format(value, locales, options)
  }

  formatToParts() {
    unsupported(`${SERVICE}.formatToParts`)
  }
  resolvedOptions() {
    unsupported(`${SERVICE}.resolvedOptions`)
  }
}

function format(input: unknown, locales: Locales, options: Intl.NumberFormatOptions) {
  const { style = "decimal", currency = "", useGrouping = true, minimumIntegerDigits = 1 } = options
  resolveLocale(SERVICE, locales, ["en", "en-US", ...(style === "currency" ? [] : ["en-GB", "en-CA"])])
  rejectOptions(SERVICE, options, "notation signDisplay currencyDisplay currencySign numberingSystem trailingZeroDisplay")
  rejectOptions(SERVICE, options, "minimumSignificantDigits maximumSignificantDigits roundingMode roundingIncrement roundingPriority")
  if (style === "unit" || typeof useGrouping !== "boolean") unsupported(`${SERVICE} with units or a grouping strategy`)
  if (typeof input === "string") unsupported(`${SERVICE} with a string`)
  const prefix = style === "currency" ? (CURRENCIES.get(currency.toUpperCase()) ?? unsupported(`the currency "${currency}"`)) : ""
  const [defaultMin, defaultMax] = style === "currency" ? [2, 2] : style === "percent" ? [0, 0] : [0, 3]
  const min = options.minimumFractionDigits ?? Math.min(defaultMin, options.maximumFractionDigits ?? defaultMin)
  const max = options.maximumFractionDigits ?? Math.max(defaultMax, min)
  if (!(min >= 0 && min <= max && max <= 100)) throw new RangeError("maximumFractionDigits value is out of range.")
  const value = typeof input === "bigint" ? input : Number(input)
  let text = Number.isNaN(value) ? "NaN" : "∞"
  if (typeof value === "bigint" || Number.isFinite(value)) {
    const digits = scaled(value, max + (style === "percent" ? 2 : 0)).padStart(max + minimumIntegerDigits, "0")
    const integer = digits.slice(0, digits.length - max)
    const fraction = digits.slice(integer.length).replace(/0+$/, "").padEnd(min, "0")
    text = (useGrouping ? integer.replace(/\B(?=(\d{3})+$)/g, ",") : integer) + (fraction && `.${fraction}`)
  }
  return `${value < 0 || Object.is(value, -0) ? "-" : ""}${prefix}${text}${style === "percent" ? "%" : ""}`
}

/** Returns the digits of |value| * 10^places. Like ICU, it rounds the shortest decimal form of a number half away from zero. */
function scaled(value: number | bigint, places: number) {
  const [, integer, fraction = "", exponent = "0"] = /(\d+)(?:\.(\d+))?(?:e(.+))?/.exec(String(value)) as string[]
  const shift = Number(exponent) - fraction.length + places
  const [digits, power] = [BigInt(integer + fraction), 10n ** BigInt(Math.abs(shift))]
  return String(shift >= 0 ? digits * power : (digits + power / 2n) / power)
}

defineService("NumberFormat", NumberFormat)
for (const type of [Number, BigInt]) {
  define(type.prototype, {
    toLocaleString(this: number | bigint, locales?: Locales, options: Intl.NumberFormatOptions = {}) {
      return format(this.valueOf(), locales, options)
    },
  })
}
define(Array.prototype, {
  toLocaleString(this: ({ toLocaleString(...args: unknown[]): string } | null)[], locales?: Locales, options?: object) {
    return Array.from(this, (element) => element?.toLocaleString(locales, options) ?? "").join(",")
  },
})
