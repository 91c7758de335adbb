// Signs users in, and writes on their behalf. It stores nothing, and browsers read from Weir directly.
import { createHmac, scrypt, timingSafeEqual } from "node:crypto"
import { readFile } from "node:fs/promises"
import { createServer } from "node:http"
import { json } from "node:stream/consumers"
import { promisify } from "node:util"
import { Client } from "../../sdk/typescript/src/client.js"

/** @import { IncomingMessage, ServerResponse } from "node:http" */
/** @typedef {Record<string, unknown>} Fields */

const { WEIR_SERVER: url = "http://127.0.0.1:7070", APP_TOKEN: token = "", PORT = "8080", SESSION_SECONDS = "900" } = process.env
if (!token) throw new Error("set APP_TOKEN to the output of setup.sh")
const weir = new Client({ url, token })
const MAX_BODY_BYTES = 4096
const SIGN_IN_MS = 86_400_000

/** An error that is shown to the user. */
class Rejection extends Error {}

/** @param {unknown} name */
function userName(name) {
  if (typeof name === "string" && /^[a-z0-9]{1,20}$/.test(name)) return name
  throw new Rejection("A name consists of 1 to 20 lowercase letters and digits.")
}

/** @param {string} type @param {string} user @param {Fields} message */
async function call(type, user, message) {
  const verdict = /** @type {{ error?: string }} */ (await weir.call(type, user, message))
  if (verdict.error) throw new Rejection(verdict.error)
}

/** @param {string} reader @param {string} author @param {boolean} active */
const follow = (reader, author, active) => weir.publish("follows", { key: reader, value: { reader, author, active } })

/** @param {string} text */
const sign = (text) => createHmac("sha256", token).update(text).digest("hex")

/** @param {Fields} fields @param {ServerResponse} response */
async function signIn({ name, password }, response) {
  const user = userName(name)
  if (typeof password !== "string" || password.length < 8) throw new Rejection("A password has at least 8 characters.")
  const hash = /** @type {Buffer} */ (await promisify(scrypt)(password, `social/${user}`, 32))
  await call("social/account", user, { hash: hash.toString("hex") })
  await follow(user, user, true) // users see their own posts
  const claim = `${user}.${Date.now() + SIGN_IN_MS}`
  response.setHeader("Set-Cookie", `user=${claim}.${sign(claim)}; HttpOnly; SameSite=Strict; Path=/`)
}

/** @param {IncomingMessage} request */
function signedInUser(request) {
  const [, user, expires, signature] = request.headers.cookie?.match(/\buser=(\w+)\.(\d+)\.(\w{64})/) ?? []
  const valid = signature && timingSafeEqual(Buffer.from(signature), Buffer.from(sign(`${user}.${expires}`)))
  if (!user || !valid || Number(expires) < Date.now()) throw new Rejection("Sign in first.")
  return user
}

/** @param {IncomingMessage} request @param {ServerResponse} response */
async function act(request, response) {
  // Pages of other origins cannot send this content type.
  const { "content-type": type, "content-length": length } = request.headers
  if (type !== "application/json" || !(Number(length) <= MAX_BODY_BYTES)) throw new Rejection("Invalid request.")
  const fields = /** @type {Fields} */ (await json(request))
  if (request.url === "/sign-in") return signIn(fields, response)
  const user = signedInUser(request) // never a name from the request body
  switch (request.url) {
    case "/me":
      return { user, url }
    case "/session":
      return weir.createSession({ reader: user }, { ttl: Number(SESSION_SECONDS) * 1000 })
    case "/post":
      return call("social/moderator", user, { body: String(fields.body ?? ""), posted_ms: Date.now() })
    case "/follow":
    case "/unfollow":
      return follow(user, userName(fields.author), request.url === "/follow")
  }
  throw new Rejection("Unknown action.")
}

const files = new Map([
  ["/", "index.html"],
  ["/page.mjs", "page.mjs"],
  ["/sdk/typescript/src/client.js", "../../sdk/typescript/src/client.js"],
  ["/sdk/typescript/src/exactjson.js", "../../sdk/typescript/src/exactjson.js"],
])

createServer(async (request, response) => {
  const file = files.get(request.url ?? "")
  response.setHeader("Content-Type", !file ? "application/json" : file.endsWith(".html") ? "text/html" : "text/javascript")
  try {
    response.end(file ? await readFile(new URL(file, import.meta.url)) : JSON.stringify((await act(request, response)) ?? {}))
  } catch (error) {
    const rejected = error instanceof Rejection
    if (!rejected) console.error(error)
    response.writeHead(rejected ? 400 : 500).end(JSON.stringify({ error: rejected ? error.message : "The request failed." }))
  }
}).listen(Number(PORT), "127.0.0.1", () => console.log(`http://127.0.0.1:${PORT}`))
