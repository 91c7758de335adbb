//! The Rust benchmarks of docs/internals/benchmarks.md, equivalent to those in sdk/c/bench.

#[derive(weir::Row)]
struct Record<'a> {
    key: i64,
    value: i64,
    pad: &'a str,
}

#[derive(weir::Row)]
struct Sum {
    key: i64,
    count: i64,
    sum: i64,
}

#[derive(Default, weir::State)]
struct Total {
    count: i64,
    sum: i64,
}

/// Counts the rows of a key and sums their values.
#[weir::function(key = "key")]
fn count_sum(row: Record, total: &mut Total) -> Sum {
    total.count += 1;
    total.sum += row.value;
    Sum { key: row.key, count: total.count, sum: total.sum }
}

/// The length of a hypotenuse, vectorized.
#[weir::columns]
fn hypot(a: &[f64], b: &[f64], out: &mut [f64]) {
    for ((a, b), out) in a.iter().zip(b).zip(out) {
        *out = (a * a + b * b).sqrt();
    }
}

/// The sum of two columns.
#[weir::columns]
fn add(a: &[f64], b: &[f64], out: &mut [f64]) {
    for ((a, b), out) in a.iter().zip(b).zip(out) {
        *out = a + b;
    }
}

/// The same, row by row.
#[weir::scalar]
fn hypot_rows(a: f64, b: f64) -> f64 {
    (a * a + b * b).sqrt()
}
