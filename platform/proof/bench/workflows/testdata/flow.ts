import { endpoint, json, stateful, workflow } from "weir"

const number = json<{ n: number }>()

export const increment = stateful("bench/increment", {}).on(number, ({ n }, _, out) => out.reply(number, { n: n + 1 }))

export const flow = workflow("bench/flow", { api: endpoint() }).on(json<{ kind: string; n: number }>(), async ({ kind, n }, _, flow) => {
  const call = async (n: number) => (await flow.call({ type: "bench/increment", id: `${n}` }, number, { n }, number)).n
  let result = 0
  if (kind === "saga") {
    result = n
    for (let step = 0; step < 3; step++) result = (await flow.api.post("/add", { json: result })).json()
  } else if (kind === "calls") {
    while (result < n) result = await call(result)
  } else if (kind === "fan") {
    for (const reply of await Promise.all(Array.from({ length: n }, (_, i) => call(i)))) result += reply
  } else {
    const conversation: string[] = []
    while (conversation.length < n) conversation.push((await flow.api.post("/chat", { json: conversation })).text())
    result = conversation.join("").length
  }
  flow.reply(number, { n: result })
})
