#!/bin/sh
# Runs queries on Flink and Weir alternately, over the same events, and compares events per CPU second. The cost of
# generating the events is subtracted from both.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
weir=${WEIR:-$here/../../../bin/weir}
state=${STATE:-memory}
export WARMUP_CPU_S="${WARMUP_CPU_S:-30}" SPAN_CPU_S="${SPAN_CPU_S:-30}"

# Generate more events than a run of this length can process.
flink() { "$here/run.sh" "$1" 10000000000 1 "$state"; }

times=$(mktemp)
trap 'rm -f "$times"' EXIT
trap 'exit 130' INT TERM

made=$(flink generator)
echo "$made" | awk '{printf "Flink takes %.0f ns to generate an event.\n\n", $4 * 1e9 / ($2 - $1)}'
echo '| query | events | Flink: events per CPU second | Weir | times |'
echo '|---|---|---|---|---|'
for query in ${QUERIES:-q0 q1 q2 q3 q4 q5 q7 q8 q9 q11 q12 q13 q14 q15 q16 q17 q18 q19 q20 q21 q22 q23}; do
  theirs=$(flink "$query")
  events=$(echo "$theirs" | cut -d' ' -f2)
  ours=$("$weir" bench nexmark --queries "$query" --events "$events" --state "$state" -o json |
    awk -F'[:,]' '/events_per_cpu_second/ {print $2}')
  echo "$query $made $theirs $ours" | awk -v times="$times" '{
    making = $5 / ($3 - $2)
    flink = 1 / ($9 / ($7 - $6) - making)
    printf "| %s | %.1f M | %.0f K | %.0f K | %.1f |\n", $1, $7 / 1e6, flink / 1e3, $10 / 1e3, $10 / flink
    print $10 / flink >> times
  }'
done
awk '{sum += log($1)} END {printf "\nGeometric mean: %.1f times\n", exp(sum / NR)}' "$times"
