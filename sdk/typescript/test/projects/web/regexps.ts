// Generated uses of regular expressions, for the shortcuts of base/regexp.c and base/regexpmethods.h.
import { choices } from "./random.ts"

const ATOMS = String.raw`a a b A é @ - \x20 . \w \W \d \s \S [ab] [^a] [a-c@] [^\n] ÿ 😀 (a) (b|é) (?:ab) (a|) (\w+) (?:^) \1`.split(" ")
const QUANTIFIERS = ["", "", "", "*", "+", "+", "?", "{2}", "{1,2}", "{0}", "*?", "+?"]
const OTHERS = String.raw`^ $ | | \b \B (?=a) (?!b) (?<=a+) (?<!@)`.split(" ")
const CHARACTERS = [..."aaabbAB1é@- \n\rÉÿµ"]

export function regexpCalls(seed: number, attempt: (f: () => unknown) => unknown) {
  const { pick, some } = choices(seed)
  const term = () => (pick([0, 1, 2, 3]) ? pick(ATOMS) + pick(QUANTIFIERS) : pick(OTHERS))
  return Array.from({ length: 400 }, () => {
    const source = some([0, 1, 2, 2, 3, 4], term)
    const flags = ["g", "i", "m", "s", "u"].map((flag) => pick([flag, "", ""])).join("") + pick(["y", "", "", "", "", ""])
    const text = some([0, 1, 3, 6, 12], () => pick(CHARACTERS)) + pick(["€", "", "", ""])
    const lastIndex = pick([0, 0, 1, 20])
    const uses: ((r: RegExp) => unknown)[] = [
      (r) => r.flags,
      (r) => r.exec(text),
      (r) => r.test(text),
      (r) => text.search(r),
      (r) => text.match(r),
      (r) => text.split(r),
      (r) => text.split(r, 2),
      (r) => text.replace(r, ""),
      (r) => text.replace(r, "<€>"),
      (r) => text.replace(r, "<$&$1>"),
      (r) => text.replace(r, (match) => `<${match}>`),
      (r) => text.replace(Object.assign(r, { exec: () => null }), "x"),
    ]
    const results = uses.map((use) =>
      attempt(() => {
        const r = Object.assign(new RegExp(source, flags), { lastIndex })
        return [use(r), r.lastIndex]
      }),
    )
    return JSON.stringify([source, flags, text, results])
  })
}
