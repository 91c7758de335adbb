//! Tests of the crate against the ABI: golden vectors, and functions that together use every feature.

mod functions;
mod garbage;
mod messages;
mod races;
mod vectors;
mod workflows;

use crate::block::u32_at;

/// Decodes a hex string into aligned bytes.
fn unhex(text: &str) -> crate::buffer::Buffer {
    let mut b = crate::buffer::Buffer::default();
    (0..text.len()).step_by(2).for_each(|i| b.byte(u8::from_str_radix(&text[i..i + 2], 16).unwrap()));
    b
}

/// Returns the consumed count, the status and the code of a response.
fn result(answer: &[u8]) -> (u32, u32, u32) {
    let c = crate::container::Container::open(answer, crate::abi::KIND_EFFECTS, &(0..100).collect::<Vec<_>>()).unwrap();
    let r = c.find(crate::abi::EFFECTS_RESULT, 0).unwrap();
    (u32_at(r, 0), u32_at(r, 4), u32_at(r, 8))
}
