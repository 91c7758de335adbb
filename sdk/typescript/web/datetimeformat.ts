// Intl.DateTimeFormat and the toLocale methods of Date, with all time zones and the Gregorian calendar.
import { HOUR_CYCLES, type Locale, type Options, patternOf } from "./datepattern.ts"
import { defineService, type Locales, rejectOptions, resolveLocale } from "./intl.ts"
import { findZone, type Zone } from "./timezone.ts"
import { define, unsupported } from "./unsupported.ts"

const SERVICE = "Intl.DateTimeFormat"
const MONTHS = "January February March April May June July August September October November December".split(" ")
const WEEKDAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ")

const DATE = { year: "numeric", month: "numeric", day: "numeric" } as const
const TIME = { hour: "numeric", minute: "numeric", second: "numeric" } as const
const DATE_STYLES: Record<string, Options> = {
  full: { ...DATE, weekday: "long", month: "long" },
  long: { ...DATE, month: "long" },
  medium: { ...DATE, month: "short" },
  short: { ...DATE, year: "2-digit" },
}
const TIME_STYLES: Record<string, Options> = {
  full: { ...TIME, timeZoneName: "long" },
  long: { ...TIME, timeZoneName: "short" },
  medium: TIME,
  short: { hour: "numeric", minute: "numeric" },
}
const FIELDS = ["weekday", "era", "year", "month", "day", "hour", "minute", "second", "fractionalSecondDigits", "timeZoneName"] as const
const hasDate = (o: Options) => o.weekday || o.year || o.month || o.day || o.dateStyle
const hasTime = (o: Options) => o.hour || o.minute || o.second || o.fractionalSecondDigits || o.timeStyle

/** The standard offsets, in hours, and the initials of the zones that have abbreviations in American English. */
const AMERICAN_ZONES = new Map<string, [number, string]>([
  ["America/New_York", [-5, "E"]],
  ["America/Toronto", [-5, "E"]],
  ["America/Chicago", [-6, "C"]],
  ["America/Denver", [-7, "M"]],
  ["America/Phoenix", [-7, "M"]],
  ["America/Los_Angeles", [-8, "P"]],
])

function zoneName(zone: Zone, time: number, style: Options["timeZoneName"]) {
  const offset = zone.offset(time)
  if (style === "short" && time >= 0) {
    const [standard, initial] = AMERICAN_ZONES.get(zone.name) ?? []
    if (initial) return `${initial}${offset / 3_600_000 === standard ? "S" : "D"}T`
    if (zone.name === "UTC") return "UTC"
  }
  const unnamed = style === "short" && offset !== 0 && /^(Europe|Asia|Africa|Australia)\/|^[+-]/.test(zone.name)
  if (!unnamed && style !== "shortOffset" && style !== "longOffset") unsupported(`the ${style} name of the time zone ${zone.name}`)
  const clock = new Date(Math.abs(offset)).toISOString().slice(11, 19).replace(/:00$/, "")
  return `GMT${offset < 0 ? "-" : "+"}${style === "longOffset" ? clock : clock.replace(/^0|:00$/g, "")}`
}

class DateTimeFormat {
  #locale: Locale
  #zone: Zone
  #cycle: string
  #fields: Options
  #tokens?: string[]

  constructor(locales?: Locales, options: Options = {}) {
    this.#zone = findZone(options.timeZone === undefined ? "UTC" : `${options.timeZone}`)
    this.#locale = resolveLocale(SERVICE, locales, Object.keys(HOUR_CYCLES)) as Locale
    rejectOptions(SERVICE, options, "dayPeriod")
    const { calendar = "gregory", numberingSystem = "latn", dateStyle, timeStyle, hour12 } = options
    if (calendar !== "gregory" || numberingSystem !== "latn") unsupported(`${SERVICE} with another calendar or numbering system`)
    if ((dateStyle || timeStyle) && !/^en(-US)?$/.test(this.#locale)) unsupported(`${SERVICE} with a style and the locale "${locales}"`)
    this.#cycle = hour12 === undefined ? (options.hourCycle ?? HOUR_CYCLES[this.#locale]) : hour12 ? "h12" : "h23"
    this.#fields = {
      ...(!hasDate(options) && !hasTime(options) && DATE),
      ...Object.fromEntries(FIELDS.filter((name) => options[name] !== undefined).map((name) => [name, options[name]])),
      ...DATE_STYLES[dateStyle ?? ""],
      ...TIME_STYLES[timeStyle ?? ""],
    }
  }

  get format() {
    return (date?: Date | number) =>
      this.formatToParts(date)
        .map((part) => part.value)
        .join("")
  }

  formatToParts(date: Date | number = Date.now()) {
    const time = new Date(Number(date)).getTime()
    if (Number.isNaN(time)) throw new RangeError("Invalid time value")
    const local = new Date(time + this.#zone.offset(time))
    this.#tokens ??= patternOf(this.#locale, this.#fields, this.#cycle).match(/\{.*?\}|[^{]+/g) ?? []
    return this.#tokens.map((token) => {
      if (!token.startsWith("{")) return { type: "literal", value: token }
      const [type = "", twoDigits] = token.slice(1, -1).split(":")
      const value = String(this.#field(type, local, time))
      return { type, value: twoDigits ? value.padStart(2, "0").slice(-2) : value }
    })
  }

  #field(type: string, local: Date, time: number) {
    const { month, weekday, fractionalSecondDigits, timeZoneName } = this.#fields
    const name = (full = "", width?: string) =>
      width === "long" ? full : full.slice(0, full === "September" && this.#locale === "en-GB" ? 4 : 3)
    const [year, hour] = [local.getUTCFullYear(), local.getUTCHours()]
    switch (type) {
      case "era":
        return year > 0 ? "AD" : "BC"
      case "year":
        return year > 0 ? year : 1 - year
      case "month":
        return month === "long" || month === "short" ? name(MONTHS[local.getUTCMonth()], month) : local.getUTCMonth() + 1
      case "day":
        return local.getUTCDate()
      case "weekday":
        return name(WEEKDAYS[local.getUTCDay()], weekday)
      case "hour":
        return { h11: hour % 12, h12: hour % 12 || 12, h24: hour || 24 }[this.#cycle] ?? hour
      case "minute":
        return local.getUTCMinutes()
      case "second":
        return local.getUTCSeconds()
      case "fractionalSecond":
        return String(local.getUTCMilliseconds()).padStart(3, "0").slice(0, fractionalSecondDigits)
      case "dayPeriod":
        return (this.#locale === "en-CA" ? ["a.m.", "p.m."] : this.#locale === "en-GB" ? ["am", "pm"] : ["AM", "PM"])[Number(hour >= 12)]
      default:
        return zoneName(this.#zone, time, timeZoneName)
    }
  }

  resolvedOptions() {
    const clock = this.#fields.hour && { hourCycle: this.#cycle, hour12: this.#cycle.startsWith("h1") }
    return { locale: this.#locale, calendar: "gregory", numberingSystem: "latn", timeZone: this.#zone.name, ...clock, ...this.#fields }
  }

  formatRange() {
    unsupported(`${SERVICE}.formatRange`)
  }
}

/** Returns a method of Date that adds default fields unless the options have what it needs. */
const toLocale = (defaults: Options, has: (o: Options) => unknown) =>
  function (this: Date, locales?: Locales, options: Options = {}) {
    if (Number.isNaN(this.getTime())) return "Invalid Date"
    return new DateTimeFormat(locales, has(options) ? options : { ...options, ...defaults }).format(this)
  }

defineService("DateTimeFormat", DateTimeFormat)
define(Date.prototype, {
  toLocaleString: toLocale({ ...DATE, ...TIME }, (o) => hasDate(o) || hasTime(o)),
  toLocaleDateString: toLocale(DATE, hasDate),
  toLocaleTimeString: toLocale(TIME, hasTime),
})
