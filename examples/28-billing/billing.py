"""Rates the usage of an account, and issues its invoice after the end of each month."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import Annotated

import weir

GRACE = timedelta(days=2)  # for late events and corrections


@weir.scalar
def rate(units: int, included: int, unit_cents: Annotated[Decimal, weir.decimal(10, 4)]) -> int:
    return int(max(units - included, 0) * unit_cents)


@dataclass
class Charge:
    period: str
    cents: int


@dataclass
class Invoice:
    invoice: str
    cents: int


@weir.state
class Ledger:
    cents: int = 0
    open: bool = False


@weir.stateful("billing/ledger")
def ledger(charge: Charge, state: Ledger, mail: weir.Mail) -> None:
    if not state.open:
        mail.send(invoice.at(mail.own.id), charge)
    state.cents, state.open = charge.cents, True


@ledger.message
def balance(period: str, state: Ledger, mail: weir.Mail) -> None:
    mail.reply(Charge(period, state.cents))


@weir.workflow("billing/invoice")
async def invoice(first: Charge, flow: weir.Workflow, invoices: Annotated[weir.Egress[Invoice], "billing/invoices"]) -> None:
    start = datetime.strptime(first.period, "%Y-%m").replace(tzinfo=UTC)
    await flow.sleep_until((start + timedelta(days=31)).replace(day=1) + GRACE)
    last = await flow.call(ledger.at(flow.own.id), first.period, Charge)
    invoices.send(flow.own.id, Invoice(flow.own.id, last.cents))
