// The legacy properties of RegExp, such as RegExp.$1. The runtime calls a replaced exec for all other methods too.
import { define } from "./unsupported.ts"

const { exec } = RegExp.prototype
let last = exec.call(/(?:)/, "") as RegExpExecArray

define(RegExp.prototype, {
  exec(this: RegExp, text: string) {
    const match = exec.call(this, text)
    if (match) last = Object.assign([...match] as RegExpExecArray, { index: match.index, input: match.input })
    return match
  },
})

const getters: [names: string[], get: () => string | undefined][] = [
  [["input", "$_"], () => last.input],
  [["lastMatch", "$&"], () => last[0]],
  [["lastParen", "$+"], () => last.slice(1).at(-1)],
  [["leftContext", "$`"], () => last.input.slice(0, last.index)],
  [["rightContext", "$'"], () => last.input.slice(last.index + last[0].length)],
]
for (let group = 1; group <= 9; group++) getters.push([[`$${group}`], () => last[group]])
for (const [names, get] of getters) for (const name of names) Object.defineProperty(RegExp, name, { get: () => get() ?? "" })
