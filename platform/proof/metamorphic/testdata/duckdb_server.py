"""Runs one SQL script per input line in an empty DuckDB database, and prints its last result or its error as JSON."""

import json
import sys

import duckdb


def main() -> None:
    database = duckdb.connect(config={"threads": 1})
    for line in sys.stdin:
        with database.cursor() as connection:  # temporary tables end with the connection
            try:
                connection.execute("PRAGMA disable_optimizer")  # it removes casts that would overflow
                rows = connection.execute(json.loads(line)).fetchall()
                print(json.dumps({"rows": [row[0] for row in rows]}), flush=True)
            except duckdb.Error as error:
                print(json.dumps({"error": str(error)}), flush=True)


if __name__ == "__main__":
    main()
