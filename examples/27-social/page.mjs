import { Client } from "../../sdk/typescript/src/client.js"

/** @typedef {{ author: string, id: number, body: string, posted_ms: number }} Post */

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id))

/** @param {Error} error */
const report = (error) => byId("error").replaceChildren(error.message)

/** @param {string} tag @param {(Node | string)[]} children Strings become text, never markup. */
function element(tag, ...children) {
  const node = document.createElement(tag)
  node.append(...children)
  return node
}

/** @param {string} action @param {object} fields @returns {Promise<{ user: string, url: string, token: string }>} */
async function backend(action, fields = {}) {
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(fields) }
  const result = await (await fetch(`/${action}`, request)).json()
  if (result.error) throw new Error(result.error)
  return result
}

/**
 * Keeps a list equal to the user's rows of a view. The session token selects the rows.
 * @template R @param {Client} weir @param {string} view @param {(rows: R[]) => Node[]} render
 */
async function show(weir, view, render) {
  /** @type {Map<string, R>} */
  const rows = new Map()
  for await (const event of weir.subscribe(view)) {
    if (event.snapshot) rows.clear()
    for (const { op, row } of event.changes) {
      if (op === "insert" || op === "update_after") rows.set(JSON.stringify(row), /** @type {R} */ (row))
      else rows.delete(JSON.stringify(row))
    }
    if (event.snapshot || event.changes.length) byId(view).replaceChildren(...render([...rows.values()]))
  }
}

/** @param {Post[]} posts */
function renderTimeline(posts) {
  posts.sort((a, b) => b.posted_ms - a.posted_ms)
  return posts.map(({ author, body, posted_ms }) =>
    element("li", element("b", author), element("small", new Date(posted_ms).toLocaleString()), element("p", body)),
  )
}

/** @param {{ author: string }[]} follows */
function renderFollowed(follows) {
  return follows.map(({ author }) => {
    const button = element("button", `Unfollow ${author}`)
    button.onclick = () => backend("unfollow", { author }).catch(report)
    return element("li", button)
  })
}

async function start() {
  const me = await backend("me").catch(() => undefined)
  byId("sign-in").hidden = Boolean(me)
  byId("home").hidden = !me
  if (!me) return
  byId("user").textContent = `Signed in as ${me.user}`
  const weir = new Client({ url: me.url, token: async () => (await backend("session")).token })
  show(weir, "timeline", renderTimeline).catch(report)
  show(weir, "followed", renderFollowed).catch(report)
}

for (const form of document.forms) {
  form.onsubmit = async (event) => {
    event.preventDefault()
    byId("error").replaceChildren()
    try {
      await backend(form.id, Object.fromEntries(new FormData(form)))
      form.reset()
      if (form.id === "sign-in") await start()
    } catch (error) {
      report(/** @type {Error} */ (error))
    }
  }
}
await start()
