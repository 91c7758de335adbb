"""Ibis's compiler for Flink SQL, with the changes that Weir requires or allows."""

from __future__ import annotations

import itertools
import re
from datetime import UTC
from typing import Any

import ibis.expr.datatypes as dt
import ibis.expr.operations as ops
import sqlglot as sg
import sqlglot.expressions as sge
from ibis.backends.sql.compilers.flink import FlinkCompiler
from ibis.backends.sql.datatypes import FlinkType
from ibis.common.exceptions import UnsupportedOperationError
from ibis.common.patterns import InstanceOf, replace

# Flink's compiler computes buckets within the next larger unit, so their width must divide that unit.
_UNITS_PER_PARENT = {"s": 60, "m": 60, "h": 24, "D": 1}
# The columns that a window table function adds.
_WINDOW_COLUMNS = ("window_start", "window_end", "window_time")
# Java's date and time patterns, by the directive of strftime and strptime.
_TIME_PATTERNS = {
    "%Y": "yyyy", "%y": "yy", "%m": "MM", "%-m": "M", "%b": "MMM", "%B": "MMMM", "%d": "dd", "%-d": "d", "%j": "DDD", "%-j": "D",
    "%a": "EEE", "%A": "EEEE", "%H": "HH", "%-H": "H", "%I": "hh", "%-I": "h", "%p": "a", "%M": "mm", "%-M": "m", "%S": "ss",
    "%-S": "s", "%f": "SSSSSS", "%F": "yyyy-MM-dd", "%T": "HH:mm:ss", "%%": "%",
}  # fmt: skip


def identifier(name: str) -> str:
    return "`" + name.replace("`", "``") + "`"


def string(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _time_pattern(format_str: sge.Expression) -> sge.Expression:
    """Converts a literal with strftime directives to a Java pattern. Any other expression must be such a pattern already."""
    if not format_str.is_string or "%" not in format_str.name:
        return format_str

    def convert(match: re.Match[str]) -> str:
        if not match[0].startswith("%"):
            return string(match[0])  # Java quotes text as SQL does
        if match[0] not in _TIME_PATTERNS:
            raise UnsupportedOperationError(f"the time format directive {match[0]} is not supported")
        return _TIME_PATTERNS[match[0]]

    return sge.convert(re.sub(r"%-?.?|[A-Za-z][^%]*", convert, format_str.name))


_query_numbers = itertools.count()


def _share_random_rows(_: ops.SelfReference | ops.WindowAggregate, **__: Any) -> ops.Relation:
    """Moves a table with random values into a WITH query, whose references all see the same rows.

    Ibis does so for other tables with several references, but repeats the text of these two.
    """
    if not _.find((ops.RandomScalar, ops.RandomUUID)):
        return _
    name = f"weir_shared_{next(_query_numbers)}"
    if isinstance(_, ops.SelfReference):
        return _.copy(parent=ops.AliasedRelation(parent=_.parent, name=name))
    return ops.AliasedRelation(parent=_, name=name)


class WeirType(FlinkType):
    @classmethod
    def _from_ibis_Time(cls, dtype: dt.Time) -> sge.DataType:
        return sge.DataType(this=sge.DataType.Type.USERDEFINED, kind="TIME(6)")

    @classmethod
    def _from_ibis_Timestamp(cls, dtype: dt.Timestamp) -> sge.DataType:
        name = "TIMESTAMP_LTZ" if dtype.timezone else "TIMESTAMP"
        return sge.DataType(this=sge.DataType.Type.USERDEFINED, kind=f"{name}({6 if dtype.scale is None else dtype.scale})")

    @classmethod
    def _from_ibis_JSON(cls, dtype: dt.JSON) -> sge.DataType:
        return cls.from_ibis(dt.string)


class WeirCompiler(FlinkCompiler):
    type_mapper = WeirType
    post_rewrites = (*FlinkCompiler.post_rewrites, replace(InstanceOf((ops.SelfReference, ops.WindowAggregate)))(_share_random_rows))
    # Ibis derives methods from these tables for each subclass, which would replace the methods below.
    SIMPLE_OPS = {ops.Translate: "translate"}
    UNSUPPORTED_OPS = ()
    BINARY_INFIX_OPS: dict[type[ops.Node], type[sge.Expression]] = {}
    SQLGLOT_NEEDS_PARENS = FlinkCompiler.SQLGLOT_NEEDS_PARENS | {sge.NullSafeEQ, sge.Between, sge.In, sge.Like, sge.Not}

    @property
    def NAN(self) -> sge.Expression:
        return self.cast("NaN", dt.float64)

    @property
    def POS_INF(self) -> sge.Expression:
        return self.cast("Infinity", dt.float64)

    @property
    def NEG_INF(self) -> sge.Expression:
        return self.cast("-Infinity", dt.float64)

    def visit_InMemoryTable(self, op: ops.InMemoryTable, *, name: str, schema: Any, data: Any) -> sge.Expression:
        # Flink's version reads the rows from pandas, which turns nulls into NaN and does not keep the column types.
        rows = data.to_pyarrow(schema).to_pylist(maps_as_pydicts="strict")
        tuples = [sge.Tuple(expressions=[self._typed(row.get(column), dtype) for column, dtype in schema.items()]) for row in rows or [{}]]
        columns = [sg.to_identifier(column, quoted=True) for column in schema.names]
        values = sge.Values(expressions=tuples, alias=sge.TableAlias(this=sg.to_identifier(name, quoted=True), columns=columns))
        query = sg.select(*map(sg.column, columns)).from_(values)
        return query if rows else query.where(sge.false())

    def _typed(self, value: Any, dtype: dt.DataType) -> sge.Expression:
        """Returns a literal that has exactly the given type."""
        if value is None:
            return self.cast(sge.null(), dtype)
        return self.cast(self.visit_Literal(ops.Literal(value, dtype=dtype), value=value, dtype=dtype), dtype)

    def visit_NonNullLiteral(self, op: ops.Literal, *, value: Any, dtype: dt.DataType) -> sge.Expression | None:
        if dtype.is_binary():
            return self.cast(sge.Var(this=f"X'{value.hex()}'"), dtype)
        if dtype.is_interval():  # Flink's dialect modifies an interval whenever it prints it, so print it only once
            return sge.Var(this=self.visit_DefaultLiteral(op, value=value, dtype=dtype).sql(self.dialect))
        if dtype.is_array() and not value:  # ARRAY[] is not valid
            return self.f.anon.array_slice(self.f.array(self.cast(sge.null(), dtype.value_type)), 2, 1)
        if dtype.is_map() and not value:
            return self.f.anon.map_from_arrays(*(self._typed([], dt.Array(t)) for t in (dtype.key_type, dtype.value_type)))
        if dtype.is_timestamp() and value.tzinfo:
            value = value.astimezone(UTC)
        return super().visit_NonNullLiteral(op, value=value, dtype=dtype)

    def visit_Cast(self, op: ops.Cast, *, arg: Any, to: dt.DataType) -> sge.Expression:
        if to.is_timestamp() and not op.arg.dtype.is_numeric():  # Flink's version loses microseconds
            return self.cast(arg, to)
        if to.is_interval() and op.arg.dtype.is_integer():
            return self._make_interval(arg, to.unit)
        return super().visit_Cast(op, arg=arg, to=to)

    def _promoted(self, op: ops.Value, operand: ops.Value, value: Any) -> Any:
        """Casts an integer operand to the type of the result. Flink SQL would truncate or wrap the result to the operand's type."""
        if not (operand.dtype.is_integer() or operand.dtype.is_boolean()) or not op.dtype.is_numeric():
            return value
        if operand.dtype.is_boolean():
            value = self.cast(value, dt.int32)
        return self.cast(value, op.dtype)

    def visit_Sum(self, op: ops.Sum, *, arg: Any, where: Any) -> sge.Expression:
        return self.agg.sum(self._promoted(op, op.arg, arg), where=where)

    def visit_CountStar(self, op: ops.CountStar, *, arg: Any, where: Any) -> sge.Expression:
        # With a condition, Flink's version returns null instead of 0.
        return self.f.count(sge.Star() if where is None else sge.Case(ifs=[sge.If(this=where, true=sge.convert(1))]))

    def visit_Mean(self, op: ops.Mean, *, arg: Any, where: Any) -> sge.Expression:
        return self.agg.avg(self._promoted(op, op.arg, arg), where=where)

    def visit_Variance(self, op: ops.Variance | ops.StandardDev, *, arg: Any, how: str, where: Any) -> sge.Expression:
        name = ("var" if isinstance(op, ops.Variance) else "stddev") + ("_samp" if how == "sample" else "_pop")
        return self.agg[name](self._promoted(op, op.arg, arg), where=where)

    visit_StandardDev = visit_Variance

    def visit_Add(self, op: ops.Add | ops.Subtract | ops.Multiply, *, left: Any, right: Any) -> sge.Expression:
        operator = sge.Add if isinstance(op, ops.Add) else sge.Sub if isinstance(op, ops.Subtract) else sge.Mul
        has_type = isinstance(op.left, ops.Field | ops.Add | ops.Subtract | ops.Multiply) and op.left.dtype == op.dtype
        return self.binop(operator, left if has_type or not op.dtype.is_integer() else self._promoted(op, op.left, left), right)

    visit_Subtract = visit_Multiply = visit_Add

    def visit_FloorDivide(self, op: ops.FloorDivide, *, left: Any, right: Any) -> sge.Expression:
        quotient = super().visit_FloorDivide(op, left=left, right=right)
        if not (op.left.dtype.is_integer() and op.right.dtype.is_integer()):
            return self.cast(quotient, op.dtype)
        left, right = sge.paren(left), sge.paren(right)
        rounded_up = sg.and_(self.f.anon.mod(left, right).neq(0), sge.paren(left < 0).neq(sge.paren(right < 0)))
        return sge.paren(quotient - self.if_(rounded_up, 1, 0))

    def _exact(self, value: Any) -> sge.Expression:
        """Converts a number to a decimal. CAST returns null for an overflow, so a second CAST then fails the query."""
        message = self.f.anon.concat("operand of % out of range: ", self.cast(value, dt.string))
        return self.f.coalesce(*(self.cast(v, dt.Decimal(38, 18)) for v in (value, message)))

    def visit_Modulus(self, op: ops.Modulus, *, left: Any, right: Any) -> sge.Expression:
        if op.dtype.is_floating():  # MOD accepts only exact numbers
            return self.cast(self.f.anon.mod(self._exact(left), self._exact(right)), op.dtype)
        return self.binop(sge.Mod, left, right)

    def visit_node(self, op: ops.Node, **arguments: Any) -> Any:
        if isinstance(op, ops.IdenticalTo | ops.InValues | ops.InSubquery | ops.Between):  # Ibis omits their operands' parentheses
            arguments = {name: self._add_parens(value) for name, value in arguments.items()}
        return super().visit_node(op, **arguments)

    def visit_Greatest(self, op: ops.Greatest | ops.Least, *, arg: Any) -> sge.Expression:
        # Flink's functions return null if any argument is null.
        name = "greatest" if isinstance(op, ops.Greatest) else "least"
        return self.f.anon[name](*(self.f.coalesce(*arg[i:], *arg[:i]) for i in range(len(arg))))

    visit_Least = visit_Greatest

    def visit_ArrayIndex(self, op: ops.ArrayIndex, *, arg: Any, index: Any) -> sge.Expression:
        index = sge.paren(index)
        position = self.if_(index >= 0, index, self.f.cardinality(arg) + index) + 1
        return sge.Var(this=f"{sge.paren(arg).sql(self.dialect)}[NULLIF(GREATEST({position.sql(self.dialect)}, 0), 0)]")

    def visit_ArraySort(self, op: ops.ArraySort, *, arg: Any) -> sge.Expression:
        return self.f.anon.array_sort(arg, sge.true(), sge.false())  # nulls last

    def visit_StringSplit(self, op: ops.StringSplit, *, arg: Any, delimiter: Any) -> sge.Expression:
        # Flink's function returns no elements for an empty string.
        return self.if_(sge.paren(arg).eq(""), self.cast(self.f.array(""), op.dtype), self.f.anon.split(arg, delimiter))

    def visit_StringFind(self, op: ops.StringFind, *, arg: Any, substr: Any, start: Any, end: Any) -> sge.Expression:
        found = super().visit_StringFind(op, arg=arg, substr=substr, start=start, end=end)
        # With a start position, Flink's version treats null as "not found".
        return found if start is None else self.if_(self.f.instr(arg, substr).is_(sge.null()), sge.null(), found)

    def _make_interval(self, arg: Any, unit: Any) -> sge.Expression:
        return sge.paren(sge.paren(arg) * sge.Var(this=f"INTERVAL '1' {unit.singular.upper()}"))

    def visit_TemporalTruncate(self, op: ops.Node | None, *, arg: Any, unit: Any) -> sge.Expression:
        if isinstance(arg, sge.Binary):  # TO would continue an interval at its end
            arg = sge.paren(arg)
        if unit.name.upper() != "WEEK":
            return super().visit_TemporalTruncate(op, arg=arg, unit=unit)
        # Weeks start on Sunday in Flink SQL, and on Monday in Ibis.
        add, day = self.f.anon.timestampadd, self.v.day
        return add(day, 1, super().visit_TemporalTruncate(op, arg=add(day, -1, arg), unit=unit))

    visit_TimestampTruncate = visit_DateTruncate = visit_TimeTruncate = visit_TemporalTruncate

    def visit_TimestampBucket(self, op: ops.TimestampBucket, **arguments: Any) -> sge.Expression:
        unit, parent = op.interval.dtype.unit, _UNITS_PER_PARENT.get(op.interval.dtype.unit.short)
        if not parent or parent % op.interval.value or (op.offset is not None and op.offset.dtype.unit != unit):
            raise UnsupportedOperationError("a bucket must divide a minute, an hour or a day, and its offset must have the same unit")
        return super().visit_TimestampBucket(op, **arguments)

    def visit_StringToTimestamp(self, op: ops.Node, *, arg: Any, format_str: Any) -> sge.Expression:
        return self.f.anon.to_timestamp(arg, _time_pattern(format_str))

    def visit_Strftime(self, op: ops.Strftime, *, arg: Any, format_str: Any) -> sge.Expression:
        if format_str.find(sge.Column):
            raise UnsupportedOperationError("the format of strftime must not depend on a column")
        pattern = format_str.transform(_time_pattern)  # the format can consist of several literals
        return self.f.anon.date_format(self.cast(arg, dt.timestamp) if op.arg.dtype.is_date() else arg, pattern)

    def visit_StringToDate(self, op: ops.Node, *, arg: Any, format_str: Any) -> sge.Expression:
        return self.cast(self.visit_StringToTimestamp(op, arg=arg, format_str=format_str), dt.date)

    def visit_IsNan(self, op: ops.IsNan, *, arg: Any) -> sge.Expression:
        return self.cast(arg, dt.string).eq("NaN")

    def visit_IsInf(self, op: ops.IsInf, *, arg: Any) -> sge.Expression:
        return self.f.abs(arg).eq(self.POS_INF)

    def visit_JSONGetItem(self, op: ops.JSONGetItem, *, arg: Any, index: Any) -> sge.Expression:
        # Flink's version returns null for scalars.
        position = sge.paren(index) + 1 if op.index.dtype.is_integer() else index
        return self.f.anon.json_string(sge.Var(this=f"TRY_PARSE_JSON({arg.sql(self.dialect)})[{position.sql(self.dialect)}]"))

    def visit_GroupConcat(self, op: ops.GroupConcat, *, arg: Any, sep: Any, where: Any, order_by: Any) -> sge.Expression:
        if order_by:
            raise UnsupportedOperationError("group_concat does not support order_by")
        return self.f.anon.listagg(arg if where is None else sge.Case(ifs=[sge.If(this=where, true=arg)]), sep)

    def visit_JoinChain(self, op: ops.JoinChain, *, first: Any, rest: Any, values: Any) -> sge.Expression:
        joins, conditions = [], []
        for link, join in zip(op.rest, rest, strict=True):
            if link.how in ("semi", "anti"):
                exists = sge.Exists(this=sg.select("1").from_(join.this).where(join.args["on"]))
                conditions.append(exists if link.how == "semi" else sg.not_(exists))
            elif conditions and link.how in ("right", "outer"):
                raise UnsupportedOperationError("a right or outer join cannot directly follow a semi or anti join: call view() in between")
            else:
                joins.append(join)
        return super().visit_JoinChain(op, first=first, rest=joins, values=values).where(*conditions)

    def visit_WindowAggregate(
        self, op: ops.WindowAggregate, *, parent: Any, time_col: Any, groups: Any, metrics: Any, **window: Any
    ) -> sge.Expression:
        # Flink's version accepts only a named table and one of its columns. A subquery computes the time, and renames the
        # columns that the window would hide.
        alias, names = parent.alias_or_name, op.parent.schema.names
        prefix = "_" * max(map(len, names))  # longer names are unused

        def rename(name: str) -> str:
            return prefix + name if name.lower() in _WINDOW_COLUMNS else name

        def redirect(node: sge.Expression) -> sge.Expression:
            return sg.column(rename(node.name), alias, quoted=True) if isinstance(node, sge.Column) and node.table == alias else node

        columns = {rename(name): sg.column(name, alias, quoted=True) for name in names}
        time = rename(op.time_col.name) if isinstance(op.time_col, ops.Field) else prefix + "time"
        if isinstance(parent.this, sge.Query) or tuple(columns) != names or time not in columns:
            rows = sg.select(*self._cleanup_names(columns | {time: time_col})).from_(parent)
            parent = sge.Alias(this=rows.subquery(), alias=sg.to_identifier(alias, quoted=True))
        groups, metrics = ({name: value.transform(redirect) for name, value in values.items()} for values in (groups, metrics))
        time_col = sg.column(time, quoted=True)
        return super().visit_WindowAggregate(op, parent=parent, time_col=time_col, groups=groups, metrics=metrics, **window)

    def visit_ArraySlice(self, op: ops.ArraySlice, *, arg: Any, start: Any, stop: Any) -> sge.Expression:
        # ARRAY_SLICE treats a position before the first element as the first element.
        length = self.f.cardinality(arg)
        start, stop = (length if i is None else self.if_(i >= 0, i, self.f.greatest(length + i, 0)) for i in (start, stop))
        return self.if_(stop > start, self.f.anon.array_slice(arg, start + 1, stop), self.f.anon.array_slice(arg, 2, 1))

    @staticmethod
    def _minimize_spec(op: ops.WindowFunction, spec: sge.WindowSpec) -> sge.WindowSpec | None:
        minimal = FlinkCompiler._minimize_spec(op, spec)
        if minimal is None and op.how == "rows" and op.order_by and isinstance(op.func, ops.Reduction):
            spec.set("end", "CURRENT ROW")  # the default frame would include the rows that tie with it
            spec.set("end_side", None)
            return spec
        return minimal
