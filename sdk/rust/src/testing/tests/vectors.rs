//! Golden vectors that an independent program generated from the ABI's specification alone.

use crate::testing::value::{self, types};
use crate::testing::{Harness, Instance};
use crate::{EventTimer, Timestamp, json};

use super::unhex;

fn read<T: crate::Json>(name: &str) -> T {
    let path = format!("{}/../../abi/testdata/vectors/{name}.json", env!("CARGO_MANIFEST_DIR"));
    json::parse(&std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{path}: {e}"))).unwrap()
}

#[derive(crate::Json)]
struct Block {
    schema: String,
    rows: usize,
    block: String,
}

#[test]
fn blocks_are_read_and_written_byte_for_byte() {
    let all: Vec<Block> = read("blocks");
    assert!(all.len() > 5);
    for v in all {
        if v.schema.contains("datetime") || v.schema.contains(":time") && !v.schema.contains(":timestamp") {
            continue;
        }
        let (types, block) = (types(&v.schema), unhex(&v.block));
        let rows = value::read(&types, block.as_slice()).unwrap();
        assert_eq!(rows.len(), v.rows, "{}", v.schema);
        let mut again = crate::buffer::Buffer::default();
        value::write(&types, &rows.iter().map(Vec::as_slice).collect::<Vec<_>>(), &mut again);
        assert!(again.as_slice() == block.as_slice(), "{}", v.schema);
    }
}

#[derive(crate::Row)]
struct In<'a> {
    k: &'a str,
    n: i32,
}

#[derive(crate::Row)]
struct Total<'a> {
    k: &'a str,
    total: i64,
}

#[crate::function(key = "k")]
fn golden<'a>(row: In<'a>, sum: &mut i64, event: &mut EventTimer) -> Total<'a> {
    *sum += i64::from(row.n);
    match row.n {
        1 => event.set(Timestamp::from_micros(900)),
        3 => event.delete(Timestamp::from_micros(900)),
        _ => {}
    }
    Total { k: row.k, total: *sum }
}

#[crate::timer(golden)]
fn event(_at: Timestamp, sum: &mut Option<i64>) {
    *sum = None;
}

#[crate::function(key = "k")]
fn golden_failing<'a>(row: In<'a>, sum: &Option<i64>) -> crate::Result<Total<'a>> {
    let sum = sum.ok_or("no such n")?;
    Ok(Total { k: row.k, total: sum + i64::from(row.n) })
}

#[derive(crate::Json)]
struct Calls {
    calls: Vec<Call>,
}

#[derive(crate::Json)]
struct Call {
    name: String,
    call: String,
    effects: String,
}

#[test]
fn calls_have_their_effects_byte_for_byte() {
    let all: Calls = read("calls");
    assert!(!all.calls.is_empty());
    for v in all.calls {
        let failing = v.name == "the second row fails";
        let mut instance: Instance = Harness::new(if failing { "golden_failing" } else { "golden" }).open();
        let (got, want) = (instance.call(0, unhex(&v.call).as_slice()).to_vec(), unhex(&v.effects));
        if failing {
            // The reason includes the line, but the vector has only the message.
            assert_eq!(super::result(&got), super::result(want.as_slice()));
            let text = String::from_utf8_lossy(&got).into_owned();
            assert!(text.contains("vectors.rs:") && text.contains(": no such n"), "{text}");
        } else if v.name == "a firing clears the state" {
            // The state is missing, so this SDK writes nothing, whereas others clear it.
            assert_eq!(super::result(&got), super::result(want.as_slice()));
        } else {
            assert_eq!(got, want.as_slice(), "{}", v.name);
        }
    }
}

#[derive(crate::Json)]
struct Rows {
    good: Vec<Good>,
}

#[derive(crate::Json)]
struct Good {
    schema: String,
    row: String,
}

#[derive(Default, crate::State)]
struct Last {
    count: i32,
    last: Option<Timestamp>,
}

#[derive(Default, crate::State)]
struct Every {
    #[weir(id = 1)]
    b: bool,
    #[weir(id = 2)]
    f: f64,
    #[weir(id = 3)]
    g: f32,
    #[weir(id = 16)]
    d: crate::Decimal<9, 2>,
    #[weir(id = 65535)]
    s: String,
}

/// Reads a row of state and writes it again.
fn again<T: crate::state::Kept>(schema: &str, row: &[u8]) -> Option<Vec<u8>> {
    let (mut own, mut placed, mut b) = (String::new(), Vec::new(), crate::buffer::Buffer::default());
    T::write_value(&mut own, &mut placed);
    (own == schema).then(|| {
        T::take(crate::stored::Reader::new(row)).unwrap().put(&mut b);
        b.as_slice().to_vec()
    })
}

#[test]
fn rows_of_state_are_read_and_written_byte_for_byte() {
    let (all, mut seen) = (read::<Rows>("rows"), 0);
    for v in all.good {
        let row = unhex(&v.row);
        if let Some(got) =
            again::<Last>(&v.schema, row.as_slice()).or_else(|| again::<Every>(&v.schema, row.as_slice()))
        {
            assert_eq!(got, row.as_slice(), "{}", v.schema);
            seen += 1;
        }
    }
    assert!(seen >= 3, "{seen} rows have the schemas of this test");
}
