import { json, signal, workflow } from "weir"

const sum = json<number>()

export const adder = workflow("test/adder", { terms: signal(json<number>("test/term")) }).on(sum, async (first, _, flow) => {
  flow.reply(sum, first + (await flow.terms.wait()) + (await flow.terms.wait()))
})
