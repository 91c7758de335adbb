// This is not part of the project web, because the legacy properties disable the shortcuts for regular expressions.
import { map } from "weir"

export const groups = map({ in: { text: "utf8" }, out: { found: ["utf8"] } }, ({ text }) => {
  const found = /(\d+)-(x)?/.test(text) ? [RegExp.$1, RegExp.$2, RegExp.lastMatch, RegExp.leftContext, RegExp.rightContext] : []
  text.replace(/([a-z])/g, "")
  return { found: [...found, RegExp.$1] }
})
