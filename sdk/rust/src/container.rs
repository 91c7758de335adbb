//! Containers (abi/README.md, section 5): tables of sections. Every message between host and guest is one.

use crate::abi;
use crate::block::{Unread, u32_at};
use crate::buffer::Buffer;

fn u16_at(b: &[u8], at: usize) -> u16 {
    b.get(at..at + 2).map_or(0, |b| u16::from_le_bytes([b[0], b[1]]))
}

/// A container reader.
#[derive(Clone, Copy)]
pub struct Container<'a> {
    bytes: &'a [u8],
    sections: usize,
}

/// A section of a container.
#[derive(Clone, Copy)]
pub struct Section<'a> {
    pub id: u16,
    pub must: bool,
    pub index: usize,
    pub body: &'a [u8],
}

const HEAD: usize = abi::CONTAINER_HEADER_SIZE as usize;
const ENTRY: usize = abi::SECTION_SIZE as usize;

impl<'a> Container<'a> {
    /// Opens a container of the given kind. Every required section must be in `known`.
    pub fn open(bytes: &'a [u8], kind: u32, known: &[u32]) -> Result<Self, Unread> {
        let (size, sections) = (u32_at(bytes, 4) as usize, usize::from(u16_at(bytes, 10)));
        if bytes.len() < HEAD || u32_at(bytes, 0) != abi::CONTAINER_MAGIC {
            return Err("invalid container header");
        }
        if size > bytes.len() || size < HEAD + ENTRY * sections || sections > abi::MAX_SECTIONS as usize {
            return Err("invalid container size");
        }
        if u32::from(u16_at(bytes, 8)) != kind {
            return Err("unexpected container kind");
        }
        let c = Self { bytes: &bytes[..size], sections };
        for i in 0..sections {
            let s = c.at(i).ok_or("a section is outside its container")?;
            if s.must && !known.contains(&u32::from(s.id)) {
                return Err("unknown required section: rebuild the module with a newer SDK");
            }
        }
        Ok(c)
    }

    fn at(&self, i: usize) -> Option<Section<'a>> {
        let entry = self.bytes.get(HEAD + ENTRY * i..)?;
        let (from, length) = (u32_at(entry, 8) as usize, u32_at(entry, 12) as usize);
        let body = self.bytes.get(from..from.checked_add(length)?)?;
        let must = u32::from(u16_at(entry, 2)) & abi::SECTION_MUST != 0;
        (from % 8 == 0).then_some(Section { id: u16_at(entry, 0), must, index: u32_at(entry, 4) as usize, body })
    }

    pub fn sections(&self) -> impl Iterator<Item = Section<'a>> + use<'a> {
        let c = *self;
        (0..c.sections).filter_map(move |i| c.at(i))
    }

    pub fn find(&self, id: u32, index: usize) -> Option<&'a [u8]> {
        self.sections().find(|s| u32::from(s.id) == id && s.index == index).map(|s| s.body)
    }
}

/// Starts a container with room for the given number of sections.
pub fn begin(to: &mut Buffer, kind: u32, sections: usize) {
    to.clear();
    to.zeros(HEAD + ENTRY * sections);
    to.set_u32(0, abi::CONTAINER_MAGIC);
    to.set_u16(8, kind as u16);
}

/// Appends a section, whose body `write` appends to the buffer.
pub fn section(to: &mut Buffer, id: u32, index: usize, must: bool, write: impl FnOnce(&mut Buffer)) {
    let (n, from) = (u16_at(to.as_slice(), 10), to.len());
    write(to);
    let (length, entry) = (to.len() - from, HEAD + ENTRY * usize::from(n));
    to.align();
    to.set_u16(entry, id as u16);
    to.set_u16(entry + 2, u16::from(must));
    to.set_u32(entry + 4, index as u32);
    to.set_u32(entry + 8, from as u32);
    to.set_u32(entry + 12, length as u32);
    to.set_u16(10, n + 1);
    let size = to.len() as u32;
    to.set_u32(4, size);
}
