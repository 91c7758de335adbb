from dataclasses import dataclass
from decimal import Decimal
from typing import Annotated

import pytest

import weir
from weir._stateful import check_message, decode


@dataclass
class Imprecise:
    amount: Decimal


@dataclass
class Payment:
    amount: Annotated[Decimal, weir.decimal(10, 2)] | None = None
    items: int = 0


def test_a_message_class_with_an_unsupported_field_is_rejected() -> None:
    with pytest.raises(TypeError, match=r"Imprecise\.amount: a Decimal requires a precision"):
        check_message(Imprecise)


def test_json_values_must_have_the_type_of_their_field() -> None:
    assert decode(Payment, b'{"amount":"0.1","items":1}') == Payment(Decimal("0.1"), 1)
    assert decode(Payment, b'{"amount":0.1}') == Payment(Decimal("0.1"))
    with pytest.raises(TypeError, match="amount: expected a decimal number"):
        decode(Payment, b'{"amount":true}')
    with pytest.raises(TypeError, match="items: expected int64, got bool"):
        decode(Payment, b'{"items":true}')
