//! Decoding of call containers (abi/README.md, section 10).

use crate::abi;
use crate::block::{Nodes, Texts, Unread, cast, u32_at};
use crate::call::NO_SLOT;
use crate::container::Container;

const KNOWN: &[u32] = &[
    abi::CALL_CALL,
    abi::CALL_ROWS,
    abi::CALL_CAUSES,
    abi::CALL_SLOTS,
    abi::CALL_TIMES,
    abi::CALL_KEYS,
    abi::CALL_STATE,
    abi::CALL_META,
    abi::CALL_KINDS,
];
const CAUSE: usize = abi::CAUSE_SIZE as usize;
const DEFAULT_OUTPUT: usize = 8 << 20;

/// A call that is being processed.
pub struct Frame<'a> {
    container: Container<'a>,
    pub clock: i64,
    pub watermark: i64,
    pub seed: u64,
    pub causes: usize,
    pub slots: usize,
    pub attempt: u32,
    pub groups: (u32, u32),
    pub max_output: usize,
    /// The input that rows belong to, with its block.
    pub input: Option<(usize, &'a [u8])>,
    listed: Option<&'a [u8]>,
    pub slot_of: &'a [u32],
    times: &'a [i64],
    kinds: &'a [u8],
}

/// The row or timer for which a handler is called.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Cause {
    pub kind: u32,
    pub number: usize,
    pub slot: u32,
    pub row: u32,
    pub time: i64,
}

fn i64_at(b: &[u8], at: usize) -> i64 {
    (u64::from(u32_at(b, at)) | u64::from(u32_at(b, at + 4)) << 32) as i64
}

impl<'a> Frame<'a> {
    /// Decodes a call. `keyed` reports whether an input, or the timer firings, have keys.
    pub fn open(bytes: &'a [u8], keyed: impl Fn(Option<usize>) -> bool) -> Result<Self, Unread> {
        let container = Container::open(bytes, abi::KIND_CALL, KNOWN)?;
        let head = container.find(abi::CALL_CALL, 0).unwrap_or_default();
        if head.len() < abi::CALL_SIZE as usize {
            return Err("the call section is missing");
        }
        let mut f = Self {
            container,
            clock: i64_at(head, 0),
            watermark: i64_at(head, 8),
            seed: i64_at(head, 16) as u64,
            causes: u32_at(head, 24) as usize,
            slots: u32_at(head, 28) as usize,
            attempt: u32_at(head, 32),
            groups: (u32_at(head, 36), u32_at(head, 40)),
            max_output: u32_at(head, 44) as usize,
            input: None,
            listed: container.find(abi::CALL_CAUSES, 0),
            slot_of: &[],
            times: &[],
            kinds: container.find(abi::CALL_KINDS, 0).unwrap_or_default(),
        };
        if f.max_output == 0 {
            f.max_output = DEFAULT_OUTPUT;
        }
        let mut inputs = container.sections().filter(|s| u32::from(s.id) == abi::CALL_ROWS);
        f.input = inputs.next().map(|s| (s.index, s.body));
        if inputs.next().is_some() {
            return Err("the call has rows from two inputs");
        }
        let rows = f.input.map_or(0, |(_, block)| u32_at(block, 0) as usize);
        let keyed = keyed(f.input.map(|(n, _)| n));
        f.times = values(container, abi::CALL_TIMES, rows, f.input.is_none())?;
        if !f.kinds.is_empty() && f.kinds.len() < rows {
            return Err("the call has fewer row kinds than rows");
        }
        match f.listed {
            Some(list) if list.len() / CAUSE < f.causes => return Err("the list of causes is too short"),
            None if rows != f.causes => return Err("the numbers of causes and rows differ"),
            _ => {}
        }
        if f.slots > f.causes || (f.slots > 0 && !keyed) {
            return Err("invalid number of key slots");
        }
        if keyed {
            f.slot_of = values(container, abi::CALL_SLOTS, rows, rows == 0)?;
            if f.slot_of.len() < rows || f.slot_of.iter().any(|&slot| slot as usize >= f.slots) {
                return Err("a row has no slot");
            }
        }
        Ok(f)
    }

    pub fn is_listed(&self) -> bool {
        self.listed.is_some()
    }

    /// Returns the i-th cause. A cause that is not listed is a row.
    pub fn cause(&self, i: usize) -> Cause {
        let input = self.input.map_or(0, |(n, _)| n);
        let row = |row: u32| Cause {
            kind: abi::CAUSE_ROW,
            number: input,
            slot: self.slot_of.get(row as usize).copied().unwrap_or(NO_SLOT),
            row,
            time: self.times.get(row as usize).copied().unwrap_or(abi::NO_TIME),
        };
        let Some(list) = self.listed else { return row(i as u32) };
        let c = list.get(CAUSE * i..).unwrap_or_default();
        let (head, at) = (u32_at(c, 0), u32_at(c, 8));
        if head & 0xff == abi::CAUSE_ROW {
            return Cause { number: head as usize >> 16, ..row(at) };
        }
        Cause { kind: head & 0xff, number: head as usize >> 16, slot: u32_at(c, 4), row: at, time: i64_at(c, 16) }
    }

    /// Returns the changelog kind of a row.
    pub fn kind(&self, row: u32) -> u32 {
        self.kinds.get(row as usize).map_or(abi::ROW_INSERT, |&k| u32::from(k))
    }

    /// The stored values of a framed state, one per slot, with their validity bitmap.
    pub fn state(&self, number: usize) -> Result<(&'a [u8], Texts<'a>), Unread> {
        let block = self.container.find(abi::CALL_STATE, number).ok_or("a state is missing")?;
        let (mut nodes, rows) = Nodes::open(block, 1)?;
        if rows != self.slots {
            return Err("the numbers of state values and keys differ");
        }
        let node = nodes.take(rows, true)?;
        Ok((node.validity(rows)?, node.texts(rows)?))
    }

    /// The keys, one row per slot.
    pub fn keys(&self, columns: usize) -> Result<Nodes<'a>, Unread> {
        let block = self.container.find(abi::CALL_KEYS, 0).ok_or("the keys are missing")?;
        let (nodes, rows) = Nodes::open(block, columns)?;
        if rows == self.slots { Ok(nodes) } else { Err("the numbers of keys and slots differ") }
    }

    /// The positions of the rows in their topic, if the host provides them.
    pub fn meta(&self) -> Option<Nodes<'a>> {
        self.container.find(abi::CALL_META, 0).and_then(|block| Nodes::open(block, 3).ok()).map(|(nodes, _)| nodes)
    }
}

/// An optional section with one value per row.
fn values<'a, T: crate::block::Plain>(c: Container<'a>, id: u32, rows: usize, none: bool) -> Result<&'a [T], Unread> {
    match c.find(id, 0) {
        Some(body) if !none => match cast(body) {
            Some(values) if values.len() >= rows => Ok(values),
            _ => Err("a section has fewer values than rows"),
        },
        _ => Ok(&[]),
    }
}
