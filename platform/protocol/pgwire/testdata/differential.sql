-- Each line runs on Weir and on PostgreSQL, and both must return the same rows or fail.
-- A line that is not a statement is a select list over the table v. With "? " in front, Weir may
-- fail where PostgreSQL does not. Parameters follow the query, each after two dashes.

-- Values and literals
*
NULL, 'x', 1, 1.50, 1e3, 1., 3000000000, 12345678901234567890, true, E'\101\x41\u00e9\n'
1e300::float8, 1e-5::float8, 100000::real, 1e6::real, 'NaN'::float8, '-Infinity'::float8, '\x00ff'::bytea
DATE '2026-02-03', TIMESTAMP '2026-02-03 04:05:06+02', TIMESTAMPTZ '2026-02-03 04:05:06+02', TIMESTAMP WITH TIME ZONE '2026-02-03T04:05Z', TIME '04:05'
ARRAY[n, 1], ARRAY[s, NULL, 'NULL', 'a b'], ARRAY[ok], ARRAY[at], ARRAY[d], '{1,NULL}'::int[], ARRAY[k]::text
(ARRAY[4, 5])[n], array_length(ARRAY[n], 1), array_length('{}'::int[], 1), cardinality(ARRAY[n, n]), array_to_string(ARRAY[k, g], '-')
? (n, k)
? '{"b": 1, "a": 2}'::jsonb
? 'a'::char(3) = 'a'
? s::char
? length(' '::char)
k::char, ''::"char" = ''
? interval '1 day'
'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'::uuid::text

-- Arithmetic
n + n
n * 2::bigint, n / 2, n % 3, -n, abs(n), mod(n, 4), n / 2.0, n::numeric / 3
b + 1
b - 1, b / 2, b % 10, b * 1.5, b::float8
1 / (n - 1)
d / d
f / 0
CASE WHEN n <> 1 THEN 1 / (n - 1) END
d + 1, d * d, d / 3, d % 2, d / 0.7, d * f, r + r, r * 2, r + d, f / 3
round(d), round(d, 1), round(d, -1), round(d, 4), round(f), round(n), round(n, -1), trunc(d, 1), trunc(f), ceil(d), floor(d), ceil(n) / 2, sign(d), sign(n)
power(n, 2), power(2, -1), power(abs(f), 0.5), sqrt(abs(n)), sqrt(abs(d)), log(100), log10(1000), ln(2), exp(1), pi()
sqrt(n)
ln(0)
power(0, -1)
power(-8, 0.5::float8)
? power(d, 2)
? log(2, 8)
? 2 ^ 3
? 1.0 / 3000000000
n & 3, b & n, 6::smallint & -4, n & NULL, n + 1 & 6 = 2
d & 1
? n << 2
1 + '2', '1.5' * d, f + '1'

-- Casts
d::int, d::bigint, d::numeric(12, 1), d::float8, d::real, d::text, r::int, r::float8, r::text, r::numeric, f::text, ok::int, ok::text, n::boolean
f::int
b::int
n::smallint
d::numeric(5, 2)
s::int
'1.5'::int
'2026-02-30'::date
't'::boolean, 'OFF'::boolean, ' 12 '::int, '1e2'::numeric, 'abc'::varchar(2), 'abc'::char
day::text, ts::text, at::text, day::timestamp, day::timestamptz, ts::date, at::date, ts::timestamp(0), ts::timestamp(2), ts::timestamptz, at::timestamp, date(at)
? ts::time
SELECT round(f::numeric, 2), f::numeric FROM v WHERE f < 100 ORDER BY k
? SELECT avg(n)::text FROM v

-- Conditions
greatest(n, 5), least(n, NULL, 1), greatest(s, 'b'), least(day, ts), coalesce(d, 0), coalesce(s, 'none'), coalesce(n, '5'), nullif(n, 2), nullif(s, '')
n = '2', d > '1.5', ok = 't', day < '2025-01-01', day < ts, ts < at, r = 0.1, r > 1, f = 2.5, b = 9007199254740992.0, s < 'b', 'a' = 'a '
'NaN'::float8 > f, 'NaN'::float8 = 'NaN'::float8, greatest(f, 'NaN')
n IN (1, 2), n NOT IN (1, NULL), n IN ('1', 2.0), k IN ('a', 'bb'), n BETWEEN 1 AND 2, n NOT BETWEEN SYMMETRIC 2 AND -7, n IS DISTINCT FROM 2, n ISNULL, n NOTNULL
r IN (0.1), r IN (0.1, 1.5), r NOT IN (0.1, -3), r IN (0.1, f), r IN (0.1, 1.5::float8), r IN (16777217, 1), r IN ('0.1', NULL), d IN (1.55::real, 2)
(n, k) = (1, 'a'), (n, k) <> (1, 'e'), (n, k) IN ((1, 'a'), (2, 'e')), ok AND NULL, NOT ok, ok IS NOT TRUE
? (n, g) IS NULL
? (n, k) < (2, 'c')
CASE WHEN ok THEN 'yes' ELSE 'n' END, CASE n WHEN 1 THEN d WHEN 2 THEN 1 END, CASE g WHEN 'x' THEN 1 ELSE '2' END
n = ANY(ARRAY[1, 2]), n <> ALL('{1,2}'), n > ALL('{}'), n = ANY('{1,NULL}'), n <> ALL('{1,NULL}'::int[]), k = ANY('{a,"b"}'::text[]), d < ANY('{1.555}'), 2 = ANY(ARRAY[n, 3]), n = ANY(NULL::int[])
SELECT k FROM v WHERE k = ANY($1) ORDER BY k -- {"a","c"}
SELECT k FROM v WHERE k = ANY($1::text[]) ORDER BY k -- {"a","c"}
SELECT k FROM v WHERE k <> ALL($1::varchar[]) ORDER BY k -- {a, c}
SELECT k FROM v WHERE n <> ALL($1) ORDER BY k -- {}
SELECT k FROM v WHERE n = ANY(CAST($1 AS bigint[])) AND NOT day = ANY($2) ORDER BY k -- {1,2,NULL} -- {2024-02-29}
SELECT k FROM v WHERE s = ANY($1) ORDER BY k -- {""," a\\b😀 ",NULL}
SELECT k, n + $1, $2::numeric / 4 FROM v WHERE d < $3 AND at > $4 AND ok = $5 ORDER BY k LIMIT $6 OFFSET $7 -- 1 -- 0.12345678901234 -- 1.551 -- 2026-10-25T02:30:00+02:00 -- t -- 5 -- 0

-- Strings
length(s), char_length(s), s || n, k || ok, k || f, k || NULL, concat(s, n, NULL, ok, d, day), concat_ws('-', k, n, g), md5(s), reverse(s), repeat(k, n % 3)
substr(s, 0, 3), substr(s, -2), substring(s FROM -1 FOR 4), substring(s, 3), left(s, -2), right(s, -2), left(s, 2), right(s, 2)
substr(s, 1, -1)
? substring(s FROM 'a.')
upper(k), lower('ABC'), initcap('hello wORLD_x 1a'), ascii(s), ascii('é'), chr(955), position('a' IN s), position('' IN s), strpos(s, 'n'), starts_with(s, 'ba')
lpad(s, 8, 'xy'), rpad(s, 7), lpad(s, -1, 'x'), rpad(s, 9, ''), overlay(s PLACING 'XY' FROM 3), overlay(s PLACING 'XY' FROM 2 FOR 0), translate(s, 'an', 'x'), translate(s, NULL, 'x')
trim(s), ltrim(s), rtrim(s, 'a '), btrim(s, 'ab'), trim(LEADING 'ba' FROM s), replace(s, '', 'x'), replace(s, 'an', ''), split_part(s, 'a', 2), split_part(s, 'a', -1), quote_ident(s), quote_ident('user')
s LIKE '%\_1\%', s LIKE '_a\\b%', s NOT LIKE 'b_n%', s LIKE '%!%' ESCAPE '!', s LIKE '4.', s LIKE '\4\2', s ILIKE 'HELLO%', s || k NOT ILIKE 'B' || '%F', s ~~ '4_'
s ~ '^[0-9]+$', s ~ 'o_w', s !~ 'an', s ~* '^h', s !~* ('B' || 'A'), s ~ '\d{2}', s SIMILAR TO '(b|4)%', s SIMILAR TO '%\_1\%', s SIMILAR TO 'b.nana'
regexp_replace(s, 'an', '<\&>'), regexp_replace(s, '(a)(n)', '\2\1', 'g'), regexp_replace(s, 'B|BA', '', 'i')
s ~ 'b' || 'a'
? s ~ '\ba'
? s ~ '(an)\1'
regexp_replace(s, '(a|b)(n|an)', '\2-\1')
? regexp_replace('Hello', '(H|He)(ell|l)(l*)', '\1-\2-\3')
? regexp_replace(s, 'a*', 'x', 'g')
regexp_count(s, 'an'), regexp_count(s, '[0-9]+'), regexp_instr(s, 'n|nan'), regexp_instr('été', 't'), regexp_substr(s, 'n|nan'), regexp_substr(s, '(a)(n)')
? regexp_count(s, 'a*')
? regexp_count(s, 'a', 3)
encode('a', 'hex'), encode('\x00ff10'::bytea, 'HEX'), decode('00FF', 'hex'), decode('YWI=', 'base64'), encode(sha512('a'), 'base64'), encode(NULL, 'hex')
decode('0g', 'hex')
decode('YWI', 'base64')
? encode('a', 'escape')
sha224('a'), sha256('a'::bytea), sha384('\x00'), sha256(NULL)
to_date('01-02-2026', 'DD-MM-YYYY'), to_date('2024-02-29', 'yyyy-MM-dd'), to_date('20260203', 'YYYYMMDD'), to_date('3/2/2026', 'DD/MM/YYYY'), to_date(NULL, 'YYYY')
to_date('2026-02', 'YYYY-MM'), to_date('3 feb 2026', 'DD Mon YYYY'), to_date('March 4, 2026', 'Month DD, YYYY'), to_date('2026', 'YYYY')
to_date('2026-02-30', 'YYYY-MM-DD')
to_date('2026-13-01', 'YYYY-MM-DD')
to_date(s, 'YYYY-MM-DD')
? to_date('2026-02-03 10:00', 'YYYY-MM-DD')
? to_date('26-02-03', 'YY-MM-DD')
? to_date('2026-034', 'YYYY-DDD')
? to_date('0000-01-01', 'YYYY-MM-DD')
? to_date('2026111', 'YYYYMMDD')
to_timestamp('2026-01-02', 'YYYY-MM-DD')
array_position(ARRAY[1, 2], n), array_position(ARRAY[1, NULL], n), array_position(ARRAY[k, s], 'banana'), array_position(NULL::int[], n)
array_append(ARRAY[1], n), array_append(NULL::int[], n), array_prepend(n, ARRAY[1]), array_prepend(s, ARRAY[k]), array_remove(ARRAY[1, NULL, 2, 1], n), array_remove(NULL::int[], n)
array_position(ARRAY[1.5, 2], n), array_append(ARRAY[n], b)

-- Aggregates
SELECT sum(n), avg(n), min(n), max(n), count(n), count(*), count(DISTINCT n), sum(DISTINCT n), avg(DISTINCT n), sum(b), sum(d), avg(d), sum(f), avg(f), avg(r), sum(1) FROM v
SELECT g, sum(n), avg(n), avg(d), sum(n) / count(*), 100.0 * count(*) FILTER (WHERE ok) / count(*), round(avg(d), 3), avg(d) * 100, bool_and(ok), bool_or(ok), min(s), max(at) FROM v GROUP BY g ORDER BY g
SELECT sum(n), avg(n), avg(f), count(n), max(k), stddev(n), string_agg(k, ','), array_agg(k) FROM v WHERE n > 2000000000
SELECT stddev(n), variance(n), stddev_pop(n), var_pop(d), stddev_samp(d), stddev(f), var_samp(r) FROM v WHERE n < 10
SELECT stddev(n), var_pop(n), stddev(f), var_pop(f) FROM v WHERE n = 1
? SELECT avg(b), stddev(DISTINCT n) FROM v
SELECT string_agg(s, ','), array_agg(n), string_agg(DISTINCT g, '') FROM (SELECT * FROM v ORDER BY k) AS sorted
SELECT string_agg(s, ',') FROM (SELECT * FROM v WHERE k > 'a' ORDER BY k) AS sorted
SELECT n > 1, avg(n) FROM v GROUP BY 1 HAVING avg(n) > -3.1 OR sum(n) IS NULL ORDER BY 2 DESC
SELECT g, ok, sum(n), grouping(g) FROM v GROUP BY ROLLUP (g, ok) ORDER BY 1, 2, 3, 4
SELECT date_trunc('month', at) AS m, n / 2 + 1, count(*) FROM v GROUP BY m, n / 2 ORDER BY count, 1, 2
SELECT sum(1 / (n - 1)) FROM v
? SELECT sum(d * 1e27) * 1000 FROM v
SELECT array_agg(DISTINCT n), array_agg(DISTINCT s), array_agg(DISTINCT f) FILTER (WHERE ok), string_agg(DISTINCT s, ','), string_agg(DISTINCT s, NULL), string_agg(DISTINCT 'x', ',') FROM v
SELECT g, array_agg(DISTINCT d), string_agg(DISTINCT s, '-'), string_agg(DISTINCT s, '-') FILTER (WHERE s = '') FROM v GROUP BY g ORDER BY g
SELECT v.k, x.k FROM v LEFT JOIN LATERAL (SELECT k FROM v u WHERE u.n = v.n ORDER BY k DESC LIMIT 1) x ON true ORDER BY v.k
SELECT string_agg(k, ',' ORDER BY k DESC) FROM v

-- Window functions
sum(n) OVER (ORDER BY k), avg(n) OVER (PARTITION BY g), count(n) OVER (ORDER BY n), max(d) OVER (ORDER BY k ROWS 1 PRECEDING), sum(b) OVER ()
row_number() OVER (ORDER BY n, k), rank() OVER (ORDER BY n DESC), dense_rank() OVER (ORDER BY g), percent_rank() OVER (ORDER BY n), cume_dist() OVER (ORDER BY n)
lag(n) OVER (ORDER BY k), lead(n, 1, 0) OVER (ORDER BY k), lag(s, 1, 'none') OVER (ORDER BY k), ntile(4) OVER (ORDER BY k)::int
lag(n, 1, 0.5) OVER (ORDER BY k), lead(n, 1, 5000000000) OVER (ORDER BY k), lag(n, 1, 1.5::float8) OVER (ORDER BY k), lag(n, 1, NULL) OVER (ORDER BY k), lag(n, 1, '7') OVER (ORDER BY k)
lag(d, 1, 0.12345) OVER (ORDER BY k), lag(s::varchar(1), 1, 'long') OVER (ORDER BY k), lead(n, 2, b) OVER (ORDER BY k)
first_value(n) OVER (ORDER BY n DESC), last_value(n) OVER (ORDER BY k), first_value(s) OVER (ORDER BY k ROWS 1 PRECEDING)
? sum(n) OVER (ORDER BY n RANGE BETWEEN 1 PRECEDING AND 1 FOLLOWING), count(*) OVER (ORDER BY n DESC RANGE 5 PRECEDING)
? string_agg(k, '-') OVER (ORDER BY k)

-- Ordering and subqueries
SELECT k FROM v ORDER BY n, k LIMIT 1
SELECT k FROM v ORDER BY n DESC, k
SELECT k FROM v ORDER BY ok NULLS FIRST, s DESC NULLS LAST
SELECT k FROM v ORDER BY f LIMIT NULL OFFSET 2
SELECT k FROM v ORDER BY d DESC FETCH FIRST 2 ROWS ONLY
SELECT n::text FROM v ORDER BY n
SELECT -n AS n FROM v ORDER BY n + 1
SELECT DISTINCT g FROM v ORDER BY g
SELECT k FROM (SELECT * FROM v ORDER BY k DESC) AS sorted LIMIT 2
SELECT k FROM (SELECT k, row_number() OVER (PARTITION BY g ORDER BY d) AS place FROM v) AS ranked WHERE place <= 1 ORDER BY k
SELECT n FROM v UNION SELECT 5 EXCEPT SELECT 1 ORDER BY 1
SELECT 'a' UNION ALL SELECT 'abc' ORDER BY 1
SELECT n, count(*) FROM (SELECT 1 n UNION ALL SELECT NULL) x GROUP BY n ORDER BY 1
SELECT NULL, n FROM v UNION SELECT DATE '2024-01-02', NULL ORDER BY 1, 2
SELECT * FROM (SELECT 1 / 300000.0 AS q) x UNION SELECT * FROM (SELECT sum(d) FROM v) y ORDER BY 1
SELECT DISTINCT 1 / 300000.0 UNION ALL SELECT DISTINCT 5::bigint ORDER BY 1
? SELECT 1 / 300000.0 IN (SELECT * FROM (SELECT 0.0000033333333333333333::numeric(38, 22)) x), 1 / 300000.0 IN (SELECT DISTINCT 0.000003::numeric(38, 6))
SELECT sum(d) FROM v UNION ALL SELECT avg(n) FROM v WHERE n < 10 ORDER BY 1
SELECT ARRAY[1.0000001::numeric(38, 18)] = ARRAY[1::numeric(38, 2)]
SELECT count(*) FROM (SELECT 1.0000001::numeric(38, 18) INTERSECT SELECT 1::numeric(38, 2)) AS x
? SELECT k FROM v WHERE d IN (SELECT sum(d) / 3 FROM v) OR 0.333333::numeric(38, 6) IN (SELECT 1 / 3.0) ORDER BY k
SELECT k FROM v WHERE n > (SELECT avg(n) FROM v WHERE n < 3 AND n > 0) ORDER BY k
SELECT k FROM v WHERE n NOT IN (SELECT n FROM v WHERE k > 'd') OR n = ANY(SELECT 2) ORDER BY k
SELECT k, (SELECT sum(w.n) FROM v w WHERE w.g = v.g), (SELECT count(*) FROM v w WHERE w.n < v.n) FROM v ORDER BY k
SELECT (SELECT n FROM v)
SELECT a.k, b.k FROM v a LEFT JOIN v b ON a.n = b.n AND a.k < b.k ORDER BY 1, 2
SELECT * FROM (SELECT k, g FROM v) a JOIN (SELECT n, g FROM v WHERE n = 1) b USING (g) ORDER BY k
SELECT (i / 2)::float8 FROM (SELECT 1 AS i) a JOIN (SELECT 1.0 AS i) b USING (i)
SELECT i * 2000000000 FROM (SELECT 2 AS i) a NATURAL LEFT JOIN (SELECT 2::bigint AS i) b
SELECT left(c, 0) AS c, count(*) FROM (SELECT g c FROM v) t GROUP BY c ORDER BY 2, 1
SELECT 1 AS c, count(*) FROM (SELECT g FROM v) t (c) GROUP BY c ORDER BY 2
WITH a (c) AS (SELECT g FROM v), b AS (SELECT * FROM a) SELECT 1 AS c, count(*) FROM b GROUP BY c ORDER BY 2
WITH a AS (SELECT n > 1 AS c FROM v GROUP BY c), b AS (SELECT n > 2 AS c FROM v GROUP BY c) SELECT * FROM a UNION ALL SELECT * FROM b ORDER BY 1
SELECT 1_000
SELECT 0x10
? TIMESTAMP '2026-01-01 00:00:00' + interval '-1 2:00:00' day to second
WITH r AS (SELECT k, random() AS x FROM v) SELECT count(*) FROM r a JOIN r b ON a.x = b.x WHERE a.k > 'a'
WITH r AS (SELECT random() AS x) SELECT (SELECT x FROM r) = (SELECT max(x) FROM r)
WITH totals AS (SELECT g, sum(n) FROM v GROUP BY g) SELECT max(sum) FROM totals
SELECT DISTINCT ON (g) g, k FROM v ORDER BY g, k
? SELECT s FROM v ORDER BY s COLLATE "en-x-icu"

-- Dates and times, in UTC and across the daylight-saving transitions of another zone
extract(dow FROM day), extract(isodow FROM day), extract(doy FROM day), extract(week FROM day), extract(year FROM day) / 7, extract(epoch FROM day), extract(century FROM day)
extract(second FROM ts), extract(milliseconds FROM ts), extract(microseconds FROM ts), extract(epoch FROM ts), date_part('quarter', ts), date_part('hour', day), date_part('epoch', at)
date_trunc('week', at), date_trunc('week', day), date_trunc('quarter', ts), date_trunc('second', ts), date_trunc('decade', ts), to_timestamp(1.5), to_timestamp(n)
day + 1, day - 30, day - DATE '2026-01-01', day + interval '1 hour', day + interval '1 month', ts - interval '1 year', ts + interval '2 weeks', at + interval '-5 minutes', extract(epoch FROM at - ts), at - ts > interval '1 day'
? at - ts
? extract(hour FROM interval '36 hours')
? at + interval '1.5 days'
? at + interval '1 day 2 hours'
SELECT r FROM v UNION SELECT 0.1 ORDER BY 1
SELECT k FROM v WHERE r IN (SELECT 16777217) OR r IN (SELECT 1.5) ORDER BY k
? SELECT a.k, count(b.*) FROM v a LEFT JOIN v b ON b.n = a.n + 1 GROUP BY a.k ORDER BY 1
? substring(s FROM '2')
? SELECT CASE WHEN n > 1 THEN -n ELSE n END FROM v ORDER BY n
? SELECT (SELECT max(-u.n) AS n FROM v u WHERE u.k = v.k) FROM v ORDER BY n
SET TIME ZONE 'Europe/Oslo'
SELECT k FROM v WHERE ts IN (SELECT "at" FROM v WHERE k = 'd') ORDER BY k
SELECT a.k, b.k FROM (SELECT k, ts AS t FROM v) a JOIN (SELECT k, "at" AS t FROM v) b USING (t) ORDER BY 1, 2
SELECT t FROM (VALUES (TIMESTAMP '2026-10-25 02:30:00'), (TIMESTAMPTZ '2026-01-01 00:00:00+00')) AS x (t) ORDER BY t
SELECT ts FROM v UNION SELECT "at" FROM v ORDER BY 1
SELECT "at" FROM v INTERSECT SELECT ts FROM v ORDER BY 1
at, at::text, at::date, at::timestamp, ts::timestamptz, day::timestamptz, ts < at, at > '2026-10-25 02:30', at = '2026-10-25T00:30:00Z'
extract(epoch FROM at), extract(hour FROM at), extract(dow FROM at), date_trunc('hour', at), date_trunc('day', at), date_trunc('week', at), date_trunc('year', day)
at + interval '1 day', at + interval '24 hours', at - interval '1 month', at - '1 week'::interval
at + 2 * interval '1 day', at + (interval '1 day' - interval '24 hours'), at - (interval '240 hours' - interval '10 days'), interval '1 day 2 hours' + at, at + -(interval '1 day' + (n % 30) * interval '1 hour')
? at + CASE WHEN n > 0 THEN interval '1 day' - interval '24 hours' END
? SELECT count(*) OVER (ORDER BY x RANGE interval '7 days' PRECEDING) FROM (VALUES (TIMESTAMPTZ '2024-10-21 00:00+02'), (TIMESTAMPTZ '2024-10-28 00:00+01')) AS t (x) ORDER BY x
count(*) OVER (ORDER BY at RANGE interval '168 hours' PRECEDING), count(*) OVER (ORDER BY at::timestamp RANGE interval '7 days' PRECEDING)
SET TIME ZONE 'UTC'

-- Further spellings and edge cases
SELECT g, count(*) AS n FROM v GROUP BY g HAVING max(n) > 2 ORDER BY n
SELECT n % 2 AS n, count(*) FROM v GROUP BY n ORDER BY 1, 2
SELECT a.k FROM v a FULL JOIN v b ON a.f = b.r ORDER BY a.k, b.k
SELECT count(*) FROM v a JOIN v b ON a.d = b.n OR a.f = b.d
SELECT min(f), max(r), min(day), sum(r), sum(n::smallint) FROM v WHERE n < 10
SELECT count(NULL), count(1), sum(NULL::int), max('a'), count(DISTINCT (g, ok)) FROM v
SELECT max(s), min(s) FROM v WHERE s > 'a'
SELECT 1 WHERE NULL
SELECT k FROM v WHERE NOT n IN (1, 2) ORDER BY k
SELECT k FROM v WHERE n > ALL(SELECT n FROM v WHERE k < 'c') ORDER BY k
SELECT EXISTS(SELECT 1 FROM v WHERE n > 5), 3 IN (SELECT n FROM v)
? SELECT * FROM (VALUES (1, 'a'), (2.5, 'bcd'), (NULL, NULL)) AS t (x, y) ORDER BY 1
? SELECT * FROM (VALUES (1), (2)) AS t ORDER BY column1
SELECT * FROM unnest(ARRAY[3, NULL, 1]) AS t (x) ORDER BY x
SELECT * FROM (SELECT k, g FROM v) a FULL JOIN (SELECT 'z' AS g, 1 AS one) b USING (g) ORDER BY k
SELECT * FROM (SELECT k, g FROM v) a NATURAL JOIN (SELECT 1 AS one, 'x' AS g) b ORDER BY k
SELECT g FROM v INTERSECT ALL SELECT g FROM v WHERE k > 'a' ORDER BY 1
SELECT k FROM v ORDER BY k LIMIT 1.5
SELECT k FROM v ORDER BY k LIMIT 0
SELECT k FROM v ORDER BY n IS NULL DESC, -n, k
? SELECT ARRAY[n] AS list FROM v ORDER BY 1
SELECT n::text, count(*) FROM v GROUP BY n ORDER BY 1
SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY n) FROM v
? SELECT 1 + 2 * 3 % 4, - 2 * -3, 7 / 2 * 2.0, 1 = 1 IS TRUE, NOT 1 = 2, 'a' || 1 + 2
SELECT true = 1 IN (2), 1
SELECT false = false BETWEEN false AND false, false = true IS NULL
SELECT 5 BETWEEN 1 AND 9 = true
SELECT -2147483648, -9223372036854775808, 2147483648, -(2147483647), 0.1 + 0.2, 0.1::float8 + 0.2, 1e-3, .5
SELECT -2147483648 / -1
SELECT abs(-2147483648)
SELECT (-9223372036854775808) % -1, 5.5 % -2, mod(-7, 2.5)
SELECT 2.5::int, 3.5::int, (-2.5)::int, 2.5::float8::int, 0.5::real::int, '1e3'::float8::int
SELECT 1.005::numeric(4, 2), 123.456::numeric(5), 0.1::float8::numeric, 1::numeric / 7, 10::numeric / 4, 1234567.0 / 3, 2 / 3.0 / 7
SELECT round(2 / 3.0, 25), round(2.5::float8), round(1234.5678, -2), trunc(-1.99), ceil(-0.5), floor(9.99), ceil(9.99)
? SELECT round(2.345::float8, 2)
SELECT cot(0), tan(1), atan2(1, 2), sinh(1), cosh(1), tanh(1), radians(90), acos(0.5)
? SELECT 'a' < 'B', 'é' > 'z', 'abc' LIKE 'abc ', 'a' IN ('a '), length('a '), octet_length('é')
? SELECT length('\x6162'::bytea), md5('\x00'::bytea)
SELECT trim(BOTH 'xy' FROM 'xyaxy'), trim(TRAILING FROM 'a  '), trim('  a'), repeat('a', -1), ltrim('aa', ''), left('abc', 0), substr('abc', 5), substring('abcdef' FOR 2)
SELECT substring('abcdef' FOR 2)
? SELECT substring('abcdef' FOR 2 FROM 3)
? SELECT trim('xax', 'x')
SELECT coalesce(NULL, NULL), nullif(NULL, 1), greatest(NULL, NULL), CASE WHEN true THEN NULL END, NULL = NULL, NULL + 1, upper(NULL), length(NULL)
? SELECT ARRAY[1, 2] = ARRAY[1, 2], ARRAY[1, NULL] = ARRAY[1, NULL], ARRAY[1] || 2
SELECT ARRAY[1.5, 2.0], ARRAY[1.5::float8], ARRAY[DATE '2026-01-01'], ARRAY['a"b', '']
? SELECT (ARRAY[1, 2])[0]
SELECT cardinality('{}'::int[]), cardinality(NULL::int[])
SELECT TIME '23:30' + interval '1 hour', extract(epoch FROM TIME '01:00'), extract(minute FROM TIME '01:02')
SELECT TIMESTAMP '2026-01-01' + interval '1' day, TIMESTAMP '2026-01-01' + interval '1 02:03:04' day to second, TIMESTAMP '2026-01-01' + interval '1.5' second
? SELECT TIMESTAMP '2026-01-01' + interval '0.0005' second
? SELECT TIMESTAMP '2026-01-31' + interval '1 month' * 2, TIMESTAMP '2026-01-01' - 2 * interval '90 minutes', TIMESTAMP '2026-01-01' + interval '100 ms'
? SELECT (DATE '2026-01-01', DATE '2026-01-05') OVERLAPS (DATE '2026-01-05', DATE '2026-01-09')
SELECT now() > '2020-01-01', current_date > '2020-01-01', localtimestamp > '2020-01-01', now() - interval '1 day' < now()
SELECT date_trunc('century', TIMESTAMP '2000-06-01'), date_trunc('millisecond', TIMESTAMP '2000-06-01 00:00:00.1239'), extract(isoyear FROM DATE '2027-01-01')
SELECT 'x' SIMILAR TO 'x{1}', 'a|b' SIMILAR TO 'a\|b', 'a$' SIMILAR TO 'a$', 'ab' SIMILAR TO '[a-c]+'
SELECT 1::numeric(5, 2)::text, 1.50::text, (1.50 * 2)::text
? SELECT quote_ident('a b'), pg_typeof(1)
SELECT TRUE::text, concat(1.0, 2.5::float8, DATE '2026-01-01'), 1 || 'a', chr(65)
? SELECT k, lag(n, -1) OVER (ORDER BY k), sum(n) FILTER (WHERE ok) OVER (ORDER BY k), count(*) OVER (PARTITION BY g ORDER BY ok DESC) FROM v ORDER BY k
SELECT k, avg(d) OVER w, stddev(n) OVER w, array_agg(n) OVER w FROM v WHERE n < 10 WINDOW w AS (ORDER BY n ROWS BETWEEN 1 PRECEDING AND 1 FOLLOWING) ORDER BY k
SELECT k, sum(n) OVER (ORDER BY at RANGE BETWEEN interval '1 day' PRECEDING AND CURRENT ROW) FROM v ORDER BY k
SELECT g, sum(n), rank() OVER (ORDER BY sum(n) DESC), 100 * sum(n) / sum(sum(n)) OVER () FROM v WHERE g = 'x' GROUP BY g
SELECT count(*) OVER (ORDER BY x RANGE BETWEEN UNBOUNDED PRECEDING AND interval '1 hour' PRECEDING), count(*) OVER (ORDER BY x RANGE BETWEEN interval '36 hours' FOLLOWING AND UNBOUNDED FOLLOWING), count(*) OVER (ORDER BY x RANGE BETWEEN interval '36 hours' PRECEDING AND interval '36 hours' FOLLOWING) FROM (VALUES (DATE '2024-01-01'), (DATE '2024-01-02'), (DATE '2024-01-03')) AS t (x) ORDER BY x
SELECT count(*) OVER (ORDER BY x RANGE BETWEEN 2 PRECEDING AND 2 FOLLOWING), count(*) OVER (ORDER BY x DESC RANGE BETWEEN 2 PRECEDING AND 2 FOLLOWING) FROM (VALUES (6000000000000000000), (-6000000000000000000)) AS t (x) ORDER BY x
SELECT stddev(x), var_pop(x), stddev(-x), round(stddev_pop(19.99::float8)::numeric, 12) FROM (VALUES (1700000000::float8), (1700000001), (1700000002)) AS t (x)
ts + interval '1 day 1 hour', ts - interval '2 hours 30 minutes'
(g, n) > ('x', 1), (g, n) <= ('x', 1), (n, k) >= (1, 'a'), (n, d, k) < (2, NULL, 'z')
SELECT sum(x) FROM (VALUES (1e308::float8), (1e308::float8)) AS t (x)
SELECT avg(x) FROM (VALUES (1e308::float8), (1e308::float8)) AS t (x)
SELECT sum(x) FROM (VALUES (3e38::real), (3e38::real)) AS t (x)
SELECT stddev(x) FROM (VALUES (1e308::float8), (-1e308::float8)) AS t (x)
SELECT sum(x) OVER (ORDER BY i) FROM (VALUES (1, 1e308::float8), (2, 1e308::float8)) AS t (i, x)
SELECT sum(x), avg(x), var_pop(x), sum(x) FILTER (WHERE x = 1) FROM (VALUES ('Infinity'::float8), (1)) AS t (x)
SELECT ARRAY['NaN'::float8, '-Infinity'], ARRAY['NaN'::float8] = ARRAY['NaN'::float8], ARRAY['NaN'::float8] IS DISTINCT FROM ARRAY['NaN'::float8]
ARRAY[f, 1] < ARRAY['NaN'::float8], ARRAY[n] <= ARRAY[n, 1], ARRAY[n, 1] > ARRAY[2, 1], ARRAY[s] = ARRAY[s], ARRAY[n] IS NOT DISTINCT FROM NULL
(1, (n, 'NaN'::float8)) = (1, (n, 'NaN'::float8)), (1, (n, 2)) <> (1, (2, 2)), (n, f) IS DISTINCT FROM (n, f), (n, 'NaN'::float8) = (n, 'NaN'::float8)
SELECT x = y, ARRAY[x] = ARRAY[y] FROM (VALUES ('NaN'::float8, 'NaN'::float8), (0, '-0'::float8), (1, NULL::float8)) AS t (x, y)
SELECT count(*) FROM (VALUES ('NaN'::float8, 'NaN'::float8), (0, '-0'::float8), (1, NULL::float8)) AS t (x, y) WHERE x = y
SELECT count(*) FROM (VALUES ('NaN'::float8), (0), (NULL::float8)) AS a (x) JOIN (VALUES ('NaN'::float8), ('-0'::float8), (NULL::float8)) AS b (y) ON x = y
SELECT count(*) FROM other.v
SELECT count(*) FROM prod.public.v
SELECT k FROM v WHERE k IN (SELECT k FROM other.v)
SELECT a.k, b.k FROM v a FULL JOIN v b ON a.f = b.f ORDER BY 1, 2
SELECT k FROM v a WHERE EXISTS (SELECT 1 FROM v b WHERE b.f = a.f AND b.n > 1) ORDER BY k
SELECT (SELECT max(n) FROM v b WHERE b.f = a.f) FROM v a ORDER BY k

-- Unquoted aliases and CTE names are case-insensitive.
WITH V AS (SELECT 1 n) SELECT n FROM v
WITH "V" AS (SELECT 1 n) SELECT count(*) FROM v
WITH T (A) AS (SELECT 1) SELECT t.a, T.A + 1 FROM t
SELECT k, 0 AS N FROM v ORDER BY n, k
SELECT k, 0 N FROM v ORDER BY n, k
SELECT k, 0 AS "N" FROM v ORDER BY N, k
SELECT count(*) FROM v WHERE EXISTS (SELECT 1 FROM (SELECT 12345 AS n) V WHERE v.n = 12345)
SELECT count(*) FROM v WHERE n IN (SELECT n FROM (SELECT 1 AS N) x)
SELECT count(*) FROM v NATURAL JOIN (SELECT 1 AS N) x
SELECT count(*) FROM v A JOIN v AS X ON a.k = x.k, v C WHERE c.k = a.k
SELECT upper(g) AS Grp, count(*) FROM v GROUP BY grp ORDER BY GRP

-- || has a lower precedence than arithmetic.
SELECT 'Q' || 3 * 2, 1 + 2 || '3', 'a' || 5 - 1 || 'b', 'a' || 1 + 1 = 'a2', '3x' LIKE 1 + 2 || '%'

-- Untyped literals in VALUES.
SELECT * FROM (VALUES (NULL, 'a', date '2024-01-02'), (1, NULL, '2024-03-04'), ('2', 'c', NULL)) AS t (x, y, z) ORDER BY x

-- Casts that change a value.
k::bpchar = 'a'
? SELECT length('a  '::bpchar)
? ts + interval '1.6' second(0)
? ts + interval '1:01.66' minute to second(1)

-- Go's zero time is in 1 BC west of Greenwich.
SET TIME ZONE 'America/New_York'
SELECT z, z::text, z::date, z::timestamp, extract(year FROM z), extract(century FROM z) FROM (SELECT timestamptz '0001-01-01 00:00Z' AS z) AS t
SET TIME ZONE 'UTC'

-- Spellings of a UUID.
SELECT 'a0eebc999c0b4ef8bb6d6bb9bd380a11'::uuid = 'A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid IN ('a0eebc999c0b4ef8bb6d6bb9bd380a11', NULL)

-- Abbreviated intervals.
ts + interval '5m', ts - interval '1h30m', ts + '10s'::interval, ts + interval '2w', ts + interval '1 mon'
? ts + interval '5ms'

-- IS binds more weakly than comparisons, and these more weakly than patterns and other operators.
ok = s LIKE 'b%', ok = s ~ 'a', ok IS DISTINCT FROM n = 1, ok = n BETWEEN 1 AND 2, s ~~ 'b' || '%', n OPERATOR(pg_catalog./) 1 + 1
CAST('{1}' AS int ARRAY), CAST('{1}' AS int[2]), CAST('{1}' AS int ARRAY[2]), ts + CAST('1 day' AS interval)
SELECT n % 2 AS rows, count(*) FROM v GROUP BY rows ORDER BY 1

-- Ordered aggregates
SELECT g, array_agg(s ORDER BY n DESC, k), array_agg(d ORDER BY f NULLS FIRST), string_agg(s, '-' ORDER BY at DESC), sum(n ORDER BY k), bool_or(ok ORDER BY k) FROM v GROUP BY g ORDER BY g
SELECT array_agg(DISTINCT n ORDER BY n DESC), string_agg(DISTINCT g, NULL ORDER BY g DESC), array_agg(10 / (n - 1) ORDER BY k) FILTER (WHERE n <> 1), array_agg(g ORDER BY g) FROM v
SELECT array_agg(k ORDER BY k), string_agg(k, ',' ORDER BY k), percentile_cont(0.5) WITHIN GROUP (ORDER BY n) FROM v WHERE k = 'z'
(SELECT string_agg(w.k, '' ORDER BY w.k DESC) FROM v w WHERE w.g = v.g)
SELECT array_agg(DISTINCT g ORDER BY k) FROM v
lower(k ORDER BY k)
SELECT percentile_cont(0.9) WITHIN GROUP (ORDER BY d DESC), percentile_cont(ARRAY[0.25, 1]) WITHIN GROUP (ORDER BY n DESC), percentile_cont($1) WITHIN GROUP (ORDER BY f) FILTER (WHERE ok) FROM v -- 0.3
SELECT percentile_cont(1.5) WITHIN GROUP (ORDER BY n) FROM v
SELECT percentile_cont(0.5) FROM v

-- DISTINCT ON
SELECT DISTINCT ON (g, ok) * FROM v ORDER BY ok DESC, g, at DESC LIMIT 3 OFFSET 1
SELECT DISTINCT ON (1) upper(g) AS u, k FROM v ORDER BY u, n DESC, k
SELECT DISTINCT ON (n % 2) k FROM v ORDER BY n % 2, k DESC
SELECT DISTINCT ON (ok) ok, g, count(*), rank() OVER (ORDER BY g) FROM v GROUP BY ok, g ORDER BY ok, count(*) DESC
SELECT count(*) FROM (SELECT DISTINCT ON (g) k FROM v) AS t
SELECT k FROM (SELECT DISTINCT ON (g) k, n FROM v ORDER BY g, k) AS t WHERE n > 1
? (SELECT DISTINCT ON (w.g) w.k FROM v w WHERE w.g = v.g ORDER BY w.g, w.k DESC)
SELECT DISTINCT ON (g) k FROM v ORDER BY k

-- generate_series
SELECT * FROM generate_series(1, 3) a, generate_series(5, a, -2) AS b (i) ORDER BY 1, 2
SELECT generate_series FROM pg_catalog.generate_series(0, 1, 0.25)
SELECT * FROM generate_series(9223372036854775806, 9223372036854775807)
SELECT * FROM generate_series(1, NULL)
SELECT * FROM generate_series(1, 2, 0)
SELECT count(*), sum(i) FROM generate_series(1, 200000) i
? SELECT count(*) FROM generate_series(0, 200000)
SELECT generate_series(1, $1) * 2 -- 3
SELECT generate_series(DATE '2024-01-31', DATE '2024-05-01', '1 month')::date AS d ORDER BY 1 DESC
SELECT * FROM generate_series((SELECT min(n) FROM v), (SELECT count(*) FROM v) + 2, 5) ORDER BY 1
SELECT n, count(k) FROM v RIGHT JOIN generate_series(0, 2) n USING (n) GROUP BY n ORDER BY n
SELECT k, i FROM v LEFT JOIN LATERAL generate_series(1, n % 3) i ON true ORDER BY k, i
SELECT t, count(k) FROM generate_series('2026-12-19', '2026-12-26', interval '1 day') t LEFT JOIN v ON date_trunc('day', at) = t GROUP BY t ORDER BY t

-- JSON operators, format and keywords
'{"a": {"b": [1, 2.50]}, "b": null, "c": "x\n\u00e9", "d": 1, "d": true}'::json ->> k, '[1, "x", {"a": 3} ]'::json ->> n, ('{"a": "x", "b": null}'::json -> k)::text
'[1, {"a": 3}]'::json -> -1 ->> 'a' || 'x', '7'::json ->> 0, '[1]'::json ->> '0', '{"0": 1}'::json ->> 0, '[1]'::json ->> 0 = '1'
s::json ->> 'a'
format('%I.%I %L %s%% %1$s %s', k, 'select', s, ok), format(g), format('%L %s', d, at), format('%I', 'A"b')
format('%I', g)
format('%s %s', k)
? format('%5s', k)
SELECT word, catcode::text, catdesc FROM pg_catalog.pg_get_keywords() AS w WHERE w.word IN ('select', 'join', 'time') ORDER BY 1

-- Time buckets and zones
SET TIME ZONE 'Europe/Oslo'
date_bin('15 minutes', at, '2001-01-01'), date_bin(interval '1 day 2 hours', ts, TIMESTAMP '2030-01-01 00:00:01.25'), date_bin('7 days', day, DATE '2001-01-01')
date_bin('1 month', ts, ts)
date_bin('0 seconds', ts, ts)
date_trunc('hour', at) + interval '15 minutes' * floor(extract(minute FROM at) / 15)
date_trunc('minute', ts) + interval '30 seconds' * floor(extract(second FROM ts) / 30)
ts + 1.5 * interval '1 day', at - interval '1 hour' * 24.25::float8
? at + interval '1 day' * 1.5
at AT TIME ZONE interval '-3 hours', timezone('utc', ts), ts AT TIME ZONE 'UTC' AT TIME ZONE 'Asia/Tokyo' + interval '1 hour'
? at AT TIME ZONE 'CET'
? at AT TIME ZONE '+03:00'
SELECT * FROM generate_series(TIMESTAMPTZ '2026-03-27 02:30', '2026-03-31', '1 day')
SELECT * FROM generate_series(TIMESTAMPTZ '2026-10-27', '2026-10-23', '-24 hours')
to_timestamp('2026-10-25 02:30:00.12', 'YYYY-MM-DD HH24:MI:SS.US'), to_timestamp('1 feb 2026 12:05 am', 'DD Mon YYYY HH:MI PM'), to_timestamp('20260329T023000.5', 'YYYYMMDD"T"HH24MISS.MS')
to_timestamp('2026-02-30', 'YYYY-MM-DD')
to_timestamp('2026-02-03 13', 'YYYY-MM-DD HH')
to_char(ts, ''), to_char(at, 'YYYY-MM-DD"T"HH24:MI:SSOF "a \"day\"" é'), to_char(day, NULL)
SET TIME ZONE 'UTC'
SELECT k, ts + '1:30:00.500000'::interval, ts - interval '-1 day 23:00:05', ts + '2 days -01:05:09.25'::interval, ts + '0:00:00'::interval FROM v ORDER BY k
