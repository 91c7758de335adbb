-- Each line must return the same values on Weir and on PostgreSQL. OURS is a list of the names of tables and views.

-- Relations and columns
SELECT relname, relkind, relam, relhasindex, relreplident FROM pg_class WHERE relname IN ('accounts', 'OrderLines', 'named', 'by_n', 'accounts_pkey', 'plain') ORDER BY 1
SELECT relkind, relhasindex, relhasrules FROM pg_class WHERE relname = 'copied'
SELECT relname, attname, attnum, attnotnull, attstorage, format_type(atttypid, atttypmod) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE relname IN (OURS, 'by_n', 'accounts_pkey') AND attnum > 0 ORDER BY 1, 3
SELECT table_name, table_type FROM information_schema.tables WHERE table_name IN ('accounts', 'named') ORDER BY 1
SELECT column_name, is_nullable FROM information_schema.columns WHERE table_name = 'accounts' ORDER BY ordinal_position
SELECT tablename, hasindexes FROM pg_tables WHERE tablename IN ('accounts', 'plain', 'named', 'copied') ORDER BY 1

-- Keys
SELECT conname, contype, condeferrable, condeferred, convalidated, conrelid::regclass, conindid::regclass, confrelid::regclass, confupdtype, conislocal, connoinherit, conkey, confkey, pg_get_constraintdef(oid) FROM pg_constraint WHERE connamespace = 2200 ORDER BY 1
SELECT * FROM information_schema.table_constraints WHERE table_schema = 'public' AND constraint_type = 'PRIMARY KEY' ORDER BY constraint_name
SELECT * FROM information_schema.key_column_usage WHERE table_schema = 'public' ORDER BY constraint_name, ordinal_position
SELECT * FROM information_schema.constraint_column_usage WHERE table_schema = 'public' ORDER BY constraint_name, column_name
SELECT * FROM information_schema.constraint_table_usage WHERE table_schema = 'public' ORDER BY constraint_name
SELECT pg_get_constraintdef(0), pg_get_indexdef(0), pg_get_viewdef(0), pg_get_viewdef('accounts'), pg_get_indexdef(NULL)

-- Indexes
SELECT * FROM pg_indexes WHERE schemaname = 'public' ORDER BY indexname
SELECT indexrelid::regclass::text, indnatts, indnkeyatts, indisunique, indisprimary, indimmediate, indisvalid, indisready, indislive, indkey, indclass, indoption, indpred FROM pg_index JOIN pg_class c ON c.oid = indrelid WHERE relname IN (OURS) ORDER BY 1
SELECT pg_get_indexdef('by_n'::regclass), pg_get_indexdef('by_n'::regclass, 0, true), pg_get_indexdef('accounts_pkey'::regclass, 1, false)
SELECT attname FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = ANY (i.indkey) WHERE i.indrelid::regclass = 'accounts'::regclass AND i.indisprimary ORDER BY array_position(i.indkey, a.attnum)

-- Arrays of column numbers
SELECT indkey[0], indkey[1], indkey[2], (indkey::int2[])[0], indoption[0] & 1, array_length(indkey, 1), array_position(indkey, 1::int2), array_to_string(indkey, '+'), indkey::varchar FROM pg_index WHERE indexrelid = 'by_n'::regclass
SELECT array_position(indkey, 1::int2) BETWEEN 1 AND 1 FROM pg_index WHERE indexrelid = 'by_n'::regclass
SELECT k[0] FROM (SELECT indkey AS k FROM pg_index WHERE indexrelid = 'by_n'::regclass) x
SELECT unnest(indkey) AS k, generate_subscripts(indkey, 1), unnest(ARRAY[7, 8, 9]) AS n FROM pg_index WHERE indexrelid = 'by_n'::regclass ORDER BY n
SELECT generate_subscripts(conkey, 1) AS i, unnest(conkey), unnest(confkey), generate_subscripts(confkey, 1) FROM pg_constraint WHERE conname = 'accounts_pkey' ORDER BY i
SELECT unnest(confkey) FROM pg_constraint WHERE conname = 'accounts_pkey'
SELECT (information_schema._pg_expandarray(indkey)).x, (information_schema._pg_expandarray(indkey)).n AS n FROM pg_index WHERE indexrelid = 'by_n'::regclass ORDER BY n
SELECT u.* FROM pg_index, unnest(indkey) WITH ORDINALITY u (k, n) WHERE indexrelid = 'by_n'::regclass ORDER BY n
SELECT u.* FROM pg_index, unnest(indoption, ARRAY['a']) WITH ORDINALITY u (o, a, n) WHERE indexrelid = 'by_n'::regclass ORDER BY n
SELECT conname, ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = conrelid AND attnum > 2 ORDER BY 1 DESC) FROM pg_constraint WHERE connamespace = 2200 ORDER BY 1

-- The indexes and unique constraints of SQLAlchemy 1.4, which Superset uses
SELECT i.relname, ix.indisunique, ix.indexprs, a.attname, a.attnum, c.conrelid, ix.indkey::varchar, ix.indoption::varchar, i.reloptions, am.amname, pg_get_expr(ix.indpred, ix.indrelid) FROM pg_class t JOIN pg_index ix ON t.oid = ix.indrelid JOIN pg_class i ON i.oid = ix.indexrelid LEFT OUTER JOIN pg_attribute a ON t.oid = a.attrelid AND a.attnum = ANY(ix.indkey) LEFT OUTER JOIN pg_constraint c ON (ix.indrelid = c.conrelid AND ix.indexrelid = c.conindid AND c.contype IN ('p', 'u', 'x')) LEFT OUTER JOIN pg_am am ON i.relam = am.oid WHERE t.relname = 'totals' AND ix.indisprimary = 'f' ORDER BY t.relname, i.relname, a.attnum
SELECT cons.conname AS name, cons.conkey AS key, a.attnum FROM pg_constraint cons JOIN pg_attribute a ON cons.conrelid = a.attrelid AND a.attnum = ANY(cons.conkey) WHERE cons.conrelid = 'accounts'::regclass AND cons.contype = 'u'

-- Views
SELECT schemaname, viewname FROM pg_views WHERE viewname IN (OURS)
SELECT schemaname, matviewname, tablespace, hasindexes, ispopulated FROM pg_matviews WHERE matviewname = 'copied'
SELECT table_catalog, table_schema, table_name, check_option FROM information_schema.views WHERE table_name IN (OURS)
