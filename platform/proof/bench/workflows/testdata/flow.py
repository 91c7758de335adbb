from dataclasses import dataclass

import weir


@dataclass
class Number:
    n: int


@dataclass
class Task:
    kind: str
    n: int


@weir.stateful("bench/increment")
def increment(number: Number, mail: weir.Mail) -> None:
    mail.reply(Number(number.n + 1))


@weir.workflow("bench/flow")
async def run(task: Task, flow: weir.Workflow, api: weir.Endpoint) -> None:
    async def call(n: int) -> int:
        return (await flow.call(increment.at(str(n)), Number(n), Number)).n

    result = 0
    if task.kind == "calls":
        while result < task.n:
            result = await call(result)
    elif task.kind == "fan":
        result = sum(await weir.gather(*map(call, range(task.n))))
    else:
        conversation: list[str] = []
        while len(conversation) < task.n:
            conversation.append((await api.post("/chat", json=conversation)).text)
        result = sum(map(len, conversation))
    flow.reply(Number(result))
