"""Records the weights of a new collation: generate.py COLLATION mysql [CLIENT OPTIONS].

The existing files are frozen. They match MySQL 8.4, except for utf8mb4_uca1400_ai_ci from MariaDB 10.11.
"""
import gzip
import subprocess
import sys

name, client = sys.argv[1], sys.argv[2:]
charset = name.split("_")[0]
digits = "(" + " UNION ALL ".join(f"SELECT {n} n" for n in range(128)) + ")"
query = f"""SELECT HEX(WEIGHT_STRING(CONVERT(CHAR(IF(n BETWEEN 55296 AND 57343, 65533, n) USING utf32) USING {charset}) COLLATE {name}))
FROM (SELECT a.n * 16384 + b.n * 128 + c.n n FROM {digits} a, {digits} b, {digits} c WHERE a.n < 68) t ORDER BY n"""
lines = subprocess.check_output(client + ["-N", "-e", query], text=True).splitlines()
assert len(lines) == 0x110000
width = 2 if charset == "latin1" else 4
runs: list[tuple[int, int, list[int]]] = []
for code, line in enumerate(lines):
    weights = [int(line[i:i + width], 16) for i in range(0, len(line), width)]
    if charset == "latin1" and line == "3F" and code != 0x3F:  # a character outside the set equals only itself
        weights = [0x100 + (code >> 16), code & 0xFFFF]
    if runs and len(weights) == len(runs[-1][2]) and weights[:-1] == runs[-1][2][:-1]:
        count, step, first = runs[-1]
        distance = weights[-1] - first[-1] if weights else 0
        if count == 1 and distance in (0, 1) or distance == count * step:
            runs[-1] = (count + 1, distance // count, first)
            continue
    runs.append((1, 0, weights))
text, previous = "", 0
for count, step, weights in runs:
    if weights:
        weights, previous = [weights[0] - previous] + weights[1:], weights[0]
    text += " ".join(map(str, [count, step] + weights)) + "\n"
with open(name + ".gz", "wb") as file:
    file.write(gzip.compress(text.encode(), mtime=0))
