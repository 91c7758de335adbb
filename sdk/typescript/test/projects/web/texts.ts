// Generated JSON and URLs, some of which are invalid.
import { choices } from "./random.ts"

type Attempt = (f: () => unknown) => unknown

const PIECES = [...String.raw`a b 1 é € 😀 \n \" \\ \/ \u0041 \ud83d \uDE00 \u0000 __proto__`.split(" "), "\ud800", " "]
const DAMAGE = [...String.raw`, : " \ \d \x41 \u{41} \u12 . e - + 0 { } [ ] ' tru // /**/`.split(" "), "", "\0", "\n", "\t", "\v", "\ufeff"]

export function parsedJSON(seed: number, attempt: Attempt) {
  const { pick, some } = choices(seed)
  const digits = () => some([1, 1, 2, 4, 8, 15, 17, 25], () => pick([..."0123456789"]))
  const number = () => pick(["", "-"]) + pick(["0", `1${digits()}`]) + pick(["", `.${digits()}`]) + pick(["", "", "e2", "E-07", "e+400"])
  const string = () => `"${some([0, 1, 1, 1, 2, 5], () => pick(PIECES))}"`
  const value = (depth: number): string => {
    const kinds = [number, number, string, () => pick(["true", "false", "null"])]
    const array = () => `[${some([0, 1, 3], () => value(depth - 1), ",")}]`
    const object = () => `{${some([0, 1, 2, 2, 3, depth === 1 ? 70 : 3], () => `${string()}:${value(depth - 1)}`, ",")}}`
    return pick(["", "", " ", "\r\n\t"]) + pick(depth ? [...kinds, array, object, object] : kinds)()
  }
  return Array.from({ length: 300 }, () => {
    const valid = value(3)
    const at = pick([...Array(valid.length + 1).keys()])
    const text = pick([valid, valid.slice(0, at), valid.slice(0, at) + pick(DAMAGE) + valid.slice(at + pick([0, 1]))])
    const parsed = attempt(() => JSON.parse(text))
    const written = JSON.stringify([text, parsed], (_, v) => (typeof v === "number" ? `${1 / v} ${v}` : v))
    if (parsed instanceof Object) Object.freeze(Object.assign(parsed, { added: 1 })) // must not affect the next object with its layout
    return written
  })
}

export function parsedURLs(seed: number, attempt: Attempt) {
  const { pick, some } = choices(seed)
  const text = (separators: string) =>
    some([0, 1, 3, 6], () => pick([..."abz09", ...separators, pick([..."A.~' é\\\t"]), pick(["%41", "%2e", "%", "%C3%A9"])]))
  return Array.from({ length: 300 }, () => {
    const host = pick(["shop.example", "a-b.c", "localhost", "Shop.example", "a.1", "a.0x1", "10.0.0.1", "a.b.", "u:p@h", "a_b"])
    const port = pick(["", "", "", ":", ":80", ":443", ":0080", ":99999"])
    const parts = [pick(["/", "/", ""]) + text("//."), pick(["?", "?", ""]) + text("&&==+?"), pick(["#", ""]) + text("#/")]
    const address = `${pick(["https", "https", "http", "HTTP", "ws"])}://${host}${port}${parts[0]?.startsWith("/") ? parts.join("") : ""}`
    return attempt(() => {
      const url = new URL(address, pick([undefined, "https://h/a?b#c"]))
      return [
        address,
        url.href,
        url.host,
        url.pathname,
        url.search,
        url.hash,
        [...url.searchParams],
        url.searchParams.get("a"),
        url.searchParams.has("b"),
      ]
    })
  })
}
