// The Restate equivalent of the function bench.weir/answer: it counts its calls and returns the request.
import { createServer } from "node:http2";
import * as restate from "@restatedev/restate-sdk";

const answer = restate.object({
  name: "answer",
  handlers: {
    /** @type {(ctx: restate.ObjectContext, message: string) => Promise<string>} */
    call: async (ctx, message) => {
      ctx.set("n", ((await ctx.get("n")) ?? 0) + 1);
      return message;
    },
  },
});

createServer(restate.createEndpointHandler({ services: [answer] })).listen(Number(process.argv[2]), "127.0.0.1");
