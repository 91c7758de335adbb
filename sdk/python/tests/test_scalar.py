import pytest

import weir
from weir._scalar import inline


def test_a_scalar_function_has_one_column_per_argument() -> None:
    @weir.scalar
    def repeat(text: str, times: int | None) -> str:
        return text * (times or 1)

    repeat.resolve()
    assert (repeat.inputs[0].row.columns, repeat.outputs[0].row.columns) == ("text:utf8,times:int64?", "value:utf8")
    assert repeat("ab", 2) == "abab"


def test_a_scalar_function_requires_annotations() -> None:
    with pytest.raises(TypeError, match="annotations for its parameters and its result"):
        weir.scalar(lambda x: x).resolve()


@pytest.mark.parametrize(
    "body",
    [
        'return s + """\n  x"""',
        ' return s + "\\n  x" ',
        '\n# a comment\n    tail = """\n  x"""\n    return s + tail\n  ',
        '\ndef tail():\n    return """\n  x"""\nreturn s + tail()\n',
    ],
)
def test_an_inline_body_keeps_its_strings_at_any_indentation(body: str) -> None:
    assert inline("f", {"s": str, "return": str}, body)("a") == "a\n  x"


@pytest.mark.parametrize("indent", ["", "  "])
def test_errors_name_the_line_of_the_body(indent: str) -> None:
    with pytest.raises(SyntaxError) as invalid:
        inline("f", {"s": str, "return": str}, f"\n{indent}s = s\n{indent}return +")
    with pytest.raises(ZeroDivisionError) as failed:
        inline("f", {"s": str, "return": str}, f"\n{indent}s = s\n{indent}return 1 / 0")("a")
    assert (invalid.value.lineno, failed.traceback[-1].lineno + 1) == (3, 3)


@pytest.mark.parametrize(
    "body",
    [
        "n = 10\ndef bump():\n  global n\n  n = 20\ndef f(x):\n  bump()\n  return n",
        "from math import *\ndef f(x): return floor(x * 10.1)",
        "import math\ndef f(x): return eval('math.floor(20.5)')",
        "x = x * 10\ndef f(y): return y",
        "def g(): return x * 10\ndef f(y): return g()",
        "n = 10\ndef f(x):\n  nonlocal n\n  n *= x\n  return n",
    ],
)
def test_an_inline_definition_is_a_module_unless_it_depends_on_the_call(body: str) -> None:
    assert inline("f", {"x": int, "return": int}, body + "\nreturn f(x)")(2) == 20


@pytest.mark.parametrize("body", ["def g(s): return s\ng(x)", "class F:\n  def eval(self, x): return x"])
def test_an_inline_body_must_return_outside_of_nested_functions(body: str) -> None:
    with pytest.raises(TypeError, match="no return statement"):
        inline("f", {"x": int, "return": int}, body)
