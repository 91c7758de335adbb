//! A corrupt frame produces an error response, and never a panic.

use crate::testing::calls::watch;
use crate::testing::{Batch, Harness, Sent, value};
use crate::{Kind, abi};

const FRAMES: usize = 20_000;

#[derive(crate::Row)]
struct In<'a> {
    key: &'a str,
    tags: Vec<Option<&'a str>>,
    n: Option<i64>,
}

/// Uses every kind of parameter, and cannot panic by itself.
#[crate::function(key = "key")]
fn careful<'a>(row: In<'a>, total: &mut i64, texts: &mut Vec<String>) -> Option<In<'a>> {
    *total = total.wrapping_add(row.n.unwrap_or_default());
    texts.push(row.key.chars().rev().take(3).collect());
    texts.truncate(4);
    (row.tags.len() < 1000).then_some(row)
}

#[test]
fn a_damaged_call_is_answered() {
    let mut h = Harness::new("careful");
    let rows = ["a", "bc", "a"].map(|key| Sent {
        input: 0,
        number: 1,
        values: value::of_row(In { key, tags: vec![Some("x"), None], n: Some(3) }),
        time: 5,
        kind: Kind::Insert,
    });
    let (good, _) = h.encode(&Batch::Rows(rows.to_vec()));
    let mut instance = h.open();
    let mut draw = |n: usize| h.draw(n as u64) as usize;
    let mut refused = 0;
    for i in 0..FRAMES {
        let mut frame = crate::buffer::Buffer::default();
        frame.put(good.as_slice());
        for _ in 0..=draw(3) {
            let (at, bytes) = (draw(frame.len()), frame.as_mut_slice());
            match draw(3) {
                0 => bytes[at] = draw(256) as u8,
                1 => bytes[at] ^= 1 << draw(8),
                _ => {
                    let odd = [0, 1, 7, 8, 0x7fff_ffff, 0x8000_0000, u32::MAX, good.len() as u32][draw(8)];
                    bytes[at & !3..][..4].copy_from_slice(&odd.to_le_bytes());
                }
            }
        }
        if i % 5 == 0 {
            frame.truncate(draw(good.len()));
        }
        let answer = watch(|| match i % 11 {
            0 => instance.open(frame.as_slice()).len(),
            1 => instance.describe(frame.as_slice()).len(),
            _ => {
                let (_, status, _) = super::result(instance.call(0, frame.as_slice()));
                refused += usize::from(status == abi::STATUS_FAILED);
                1
            }
        });
        assert!(answer.is_ok_and(|n| n > 0), "frame {i}, seed {}", h.seed);
    }
    assert!(refused > FRAMES / 10, "{refused} refusals: the test says little");
    assert_eq!(super::result(instance.call(0, good.as_slice())), (3, abi::STATUS_DONE, 0));
}
