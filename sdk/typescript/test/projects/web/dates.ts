// Valid and invalid date strings, most of which the standard leaves to the engine.
const DAYS = [
  "0000-00-00|2026-00-10|2026-01-00|2026-01-05|2026-1-5|2026-02-30|2026-01-32|2026-13-01|0001-01-01|2026-01|2026|+012026-01-05",
  "-000001-01-05|-000000-01-05|+275760-09-13|00/00/0000|1/5/26|13/01/2026|2026/01|5.1.2026|20260105|1700000000|0|99|| 2026-01-05",
  "Jan 5|January 2026|05-JAN-26|Mon, 05 Jan 2026|Jan 0 2026|Jan 5th 2026|10/Oct/2000|item 1|item1|5 März 2026",
]
const TIMES = [
  "|T10:00|t10:00:01|T10|T24:00:00|T10:00:00.123456789012|T10:00:00,5| 00:00:00| 10:61| 23:59:60| 24:00:01| 1:2:3.04| 12:30 am",
  " 13:00 PM| 1:00\u202fPM|:13:55:36| 10::",
]
const ZONES = ["|Z|z|Z |+02:00|-0030|+02| +5:30| GMT-0800 (PST)| +0000 UTC| EST| JST|+24:00| (open"]

const split = (lines: string[]) => lines.join("|").split("|")

export const DATE_STRINGS = split(DAYS).flatMap((day) => split(TIMES).flatMap((time) => split(ZONES).map((zone) => day + time + zone)))
