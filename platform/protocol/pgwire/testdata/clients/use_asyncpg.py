"""Queries the table v through an asyncpg pool, which resets a connection after each use."""
import asyncio
from datetime import date
from decimal import Decimal

import asyncpg


async def main():
    async with asyncpg.create_pool(min_size=1, max_size=2) as pool:
        totals = await asyncio.gather(*(pool.fetchval("SELECT sum(n) FROM v WHERE g = $1", g) for g in "xyxy"))
        assert totals == [-4, 4000000000] * 2, totals
        rows = await pool.fetch("SELECT k FROM v WHERE k = ANY($1::text[]) AND n = ANY($2::int[]) ORDER BY k", ["a", "b"], [2, 3])
        assert [r["k"] for r in rows] == ["b"], rows
        row = await pool.fetchrow("SELECT d, day, ARRAY[b] FROM v WHERE d = $1 AND day = ANY($2)", Decimal("1.55"), [date(2026, 12, 25)])
        assert tuple(row) == (Decimal("1.55"), date(2026, 12, 25), [9007199254740993]), row
        assert await pool.fetchval("SELECT g FROM v GROUP BY g HAVING count(*) > $1 LIMIT $2", 2, 1) == "x"
        async with pool.acquire() as conn, conn.transaction(readonly=True):
            assert len([r async for r in conn.cursor("SELECT k FROM v", prefetch=2)]) == 6


asyncio.run(main())
