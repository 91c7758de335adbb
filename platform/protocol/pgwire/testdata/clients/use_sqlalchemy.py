"""Reflects tables and views with SQLAlchemy, and reads the view v with pandas."""
import pandas
import sqlalchemy

engine = sqlalchemy.create_engine("postgresql+psycopg://")
inspector = sqlalchemy.inspect(engine)
assert "public" in inspector.get_schema_names()
assert sorted(inspector.get_table_names()) == ["accounts", "samples"]
assert inspector.get_view_names() == ["flink"]
assert sorted(inspector.get_materialized_view_names()) == ["totals", "v"]
assert inspector.has_table("v") and not inspector.has_table("missing")
columns = {c["name"]: str(c["type"]) for c in inspector.get_columns("v")}
assert list(columns) == "k g n b d f r ok s day ts at".split(), columns
assert [columns[name] for name in "knbdf"] == ["TEXT", "INTEGER", "BIGINT", "NUMERIC(10, 2)", "DOUBLE PRECISION"], columns

key = inspector.get_pk_constraint("accounts")
assert (key["name"], key["constrained_columns"]) == ("accounts_pkey", ["Region", "id"]), key
assert inspector.get_pk_constraint("totals")["constrained_columns"] == ["name"]
[index] = inspector.get_indexes("totals")
assert (index["name"], index["unique"], index["column_names"], index["column_sorting"]) == ("by_n", False, ["n", "name"], {"n": ("desc",)}), index
assert inspector.get_view_definition("v") == " SELECT * FROM t;"

metadata = sqlalchemy.MetaData()
metadata.reflect(engine, views=True)
v = metadata.tables["v"]
assert not v.primary_key and not v.indexes and not v.foreign_keys

frame = pandas.read_sql_table("v", engine)
assert frame.shape == (6, 12) and frame["n"].sum() == 3999999996, frame
query = sqlalchemy.select(v.c.g, sqlalchemy.func.avg(v.c.n).label("mean")).where(v.c.k.in_(["a", "b"])).group_by(v.c.g).limit(5)
assert pandas.read_sql(query, engine).values.tolist() == [["x", 1.5]]
assert len(pandas.read_sql("SELECT * FROM v WHERE k > %(k)s", engine, params={"k": "d"})) == 2
