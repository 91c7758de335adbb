// Selects the pattern of a date format, as CLDR does for a few locales. In a pattern, {name} is a field, and {name:2} is a
// field with two digits.
import { unsupported } from "./unsupported.ts"

export type Options = Intl.DateTimeFormatOptions

/** The hour cycle of each locale. */
export const HOUR_CYCLES = { en: "h12", "en-US": "h12", "en-CA": "h12", "en-GB": "h23", "de-DE": "h23", "sv-SE": "h23", sv: "h23" } as const
export type Locale = keyof typeof HOUR_CYCLES

const isAmerican = (locale: Locale) => locale === "en" || locale === "en-US"
const isSwedish = (locale: Locale) => locale.startsWith("sv")
const isText = (width?: string) => width === "short" || width === "long"
const digits = (name: string, two: boolean) => (two ? `{${name}:2}` : `{${name}}`)

/** Returns undefined if the options have no date, and null if they are not supported. */
function datePattern(locale: Locale, o: Options) {
  const fields = (["weekday", "year", "month", "day"] as const).filter((name) => o[name])
  const [year, month, day] = (["year", "month", "day"] as const).map((name) => digits(name, o[name] === "2-digit"))
  const named = isText(o.month) || o.weekday || o.era
  if (!fields.length && !o.era) return undefined
  if ([o.weekday, o.month].includes("narrow") || (named && !isAmerican(locale) && locale !== "en-GB")) return null
  const complete = o.year && o.month && o.day
  if (o.era && !(complete && isAmerican(locale) && o.era === "short" && !isText(o.month))) return null
  if (fields.length === 1 && (isAmerican(locale) || !o.month || named))
    return o.weekday ? "{weekday}" : o.year ? year : o.month ? month : day
  const weekday = o.weekday ? "{weekday}, " : ""
  if (isText(o.month)) {
    if (!o.day) return o.weekday ? null : `${month} ${year}`
    if (isAmerican(locale)) return `${weekday}${month} ${day}${o.year ? `, ${year}` : ""}`
    return o.weekday ? null : `${day} ${month}${o.year ? ` ${year}` : ""}`
  }
  if (isAmerican(locale) && o.month && (o.day || !o.weekday)) {
    return `${weekday}${month}${o.day ? `/${day}` : ""}${o.year ? `/${year}` : ""}${o.era ? " {era}" : ""}`
  }
  if (!complete || o.weekday || o.month !== o.day) return null
  if (locale === "de-DE") return `${day}.${month}.${year}`
  return locale === "en-GB" ? `{day:2}/{month:2}/${year}` : `${year}-{month:2}-{day:2}`
}

/** Returns undefined if the options have no time, and null if they are not supported. */
function timePattern(locale: Locale, o: Options, cycle: string) {
  if (!o.hour) return o.minute || o.second || o.fractionalSecondDigits ? null : undefined
  const twelve = cycle === "h11" || cycle === "h12"
  if ((o.second && !o.minute) || (o.fractionalSecondDigits && !o.second)) return null
  if (!locale.startsWith("en") && (cycle !== "h23" || !o.minute)) return null
  if (cycle === "h24" && HOUR_CYCLES[locale] !== "h12") return null
  const padded = o.hour === "2-digit" || (!twelve && (HOUR_CYCLES[locale] === "h12" || o.minute !== "2-digit" || o.second === "numeric"))
  const fraction = o.fractionalSecondDigits ? `${locale.startsWith("en") ? "." : ","}{fractionalSecond}` : ""
  return `${digits("hour", padded)}${o.minute ? ":{minute:2}" : ""}${o.second ? ":{second:2}" : ""}${fraction}${twelve ? " {dayPeriod}" : ""}`
}

export function patternOf(locale: Locale, options: Options, cycle: string) {
  const [date, time] = [datePattern(locale, options), timePattern(locale, options, cycle)]
  const mixed = date && time && (!options.day || !options.month || (options.month === "long" && !isAmerican(locale)))
  if (date === null || time === null || mixed || (options.timeZoneName && !isAmerican(locale))) {
    unsupported(`Intl.DateTimeFormat with the locale "${locale}" and the options ${JSON.stringify(options)}`)
  }
  const joiner = options.month === "long" ? " at " : isSwedish(locale) ? " " : ", "
  const pattern = [date, time].filter(Boolean).join(joiner)
  return options.timeZoneName ? `${pattern}${time ? " " : joiner}{timeZoneName}` : pattern
}
