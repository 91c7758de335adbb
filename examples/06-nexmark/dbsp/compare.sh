#!/bin/sh
# Runs each query alternately on Weir, on DBSP and optionally on another Weir binary, and prints the medians of their
# events per CPU second. The README describes the method and the variables.
set -eu

here=$(cd "$(dirname "$0")" && pwd)
weir=${WEIR:-$here/../../../bin/weir}
dbsp=${DBSP-$here/target/release/nexmark-dbsp}
baseline=${BASELINE:-}
rounds=${ROUNDS:-5}
checkpoints=${CHECKPOINTS:-10}
circuits='q3 q4 q8 q9 q15 q17 q18 q19 q20'

bench() {
  report=$("$1" bench nexmark --queries "$query" --events "$events" -o json)
}

field() {
  echo "$report" | awk -F'[:,]' -v name="\"$1\"" 'index($1, name) { printf "%.0f", int($2); found = 1 } END { exit !found }' ||
    { echo "the report of $query has no field $1" >&2 && exit 1; }
}

median() {
  echo "$1" | tr ' ' '\n' | sort -n | awk 'NF { v[++n] = $1 } END { printf "%.0f", (v[int((n + 1) / 2)] + v[int(n / 2) + 1]) / 2 }'
}

# Sets peer if the query runs on DBSP, and checks its result there.
check_peer() {
  case " $circuits " in
    *" $query "*) peer=$dbsp ;;
    *) peer='' ;;
  esac
  [ -n "$peer" ] || return 0
  got=$("$peer" result "$query" 1000000 10000)
  want=$(grep "^$query " "$here/../expected-1m.txt")
  if [ "$got" != "$want" ]; then
    echo "wrong result on DBSP: got $got, expected $want" >&2
    exit 1
  fi
}

# Runs Weir, with more events each time, until a run spans enough checkpoints. It aims for 20% more than that.
# A query with little output takes extra checkpoints, so at most one per second counts.
bench_long_enough() {
  while :; do
    bench "$weir"
    taken=$(field checkpoints)
    seconds=$(field seconds)
    taken=$((seconds < taken ? seconds : taken))
    [ "$taken" -lt "$checkpoints" ] || return 0
    factor=$((120 * checkpoints / (taken > 0 ? taken : 1)))
    events=$((events * (factor < 400 ? factor : 400) / 100))
  done
}

echo '| Query | Events | Weir | DBSP, 10,000 per transaction | DBSP, 100,000 | Ratio to the faster | Baseline | Ratio to the baseline |'
echo '|---|---|---|---|---|---|---|---|'
for query in ${QUERIES:-$circuits}; do
  check_peer
  events=${EVENTS:-2000000} own='' small='' large='' other=''
  for round in $(seq "$rounds"); do
    bench_long_enough
    own="$own $(field events_per_cpu_second)"
    if [ -n "$peer" ]; then
      small="$small $("$peer" measure "$query" "$events" 10000)"
      large="$large $("$peer" measure "$query" "$events" 100000)"
    fi
    if [ -n "$baseline" ]; then
      bench "$baseline"
      other="$other $(field events_per_cpu_second)"
    fi
    echo "$query, round $round: $events events, $taken checkpoints, Weir ${own##* }${small:+, DBSP ${small##* } and ${large##* }}${other:+, baseline ${other##* }}" >&2
  done
  awk -v query="$query" -v events="$events" -v own="$(median "$own")" -v small="$(median "$small")" -v large="$(median "$large")" -v other="$(median "$other")" '
    function millions(n) { return n > 0 ? sprintf("%.2f M", n / 1e6) : "-" }
    function ratio(n) { return n > 0 ? sprintf("%.2f", own / n) : "-" }
    BEGIN {
      printf "| %s | %s | %s | %s | %s | %s | %s | %s |\n", query, millions(events), millions(own), millions(small), millions(large),
        ratio(small > large ? small : large), millions(other), ratio(other)
    }'
done
