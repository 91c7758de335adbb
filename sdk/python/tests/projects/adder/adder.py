from dataclasses import dataclass

import weir


@dataclass
class Sum:
    n: int


@weir.typename("test/term")
@dataclass
class Term:
    n: int


@weir.workflow("test/adder")
async def adder(total: Sum, flow: weir.Workflow, terms: weir.Signal[Term]) -> None:
    flow.publish(total)
    flow.reply(Sum(total.n + (await terms.wait()).n + (await terms.wait()).n))
