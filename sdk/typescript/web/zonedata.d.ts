/**
 * The time zones, which weir generates when it bundles a script. Each line has the names of one zone, a tab, and then
 * numbers in base 36: the first UTC offset, and for each transition the time since the previous one and the new offset. All
 * are in seconds, and the first transition counts from 1970. Transitions are listed up to the end of LAST_YEAR.
 */
declare module "weir:zones" {
  export const ZONES: string
  export const LAST_YEAR: number
}
