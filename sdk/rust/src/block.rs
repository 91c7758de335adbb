//! Column blocks (abi/README.md, section 2): read in place, and written.

use crate::buffer::Buffer;

/// Why a frame cannot be read.
pub type Unread = &'static str;

const HEAD: usize = 16;
const NODE: usize = 24;

/// Values that can be read in place from any suitably aligned address.
///
/// # Safety
/// Every pattern of bits is a value, and there is no padding.
pub unsafe trait Plain: Copy + Default + 'static {}

macro_rules! plain { ($($t:ty),*) => { $(unsafe impl Plain for $t {})* }; }
plain!(u8, i8, i16, i32, i64, u32, f32, f64, [u64; 2]);

/// Casts bytes to values. Returns `None` if they are misaligned or not a whole number of values.
pub fn cast<T: Plain>(bytes: &[u8]) -> Option<&[T]> {
    // SAFETY: every bit pattern is a valid value.
    let (before, values, after) = unsafe { bytes.align_to::<T>() };
    (before.is_empty() && after.is_empty()).then_some(values)
}

/// Casts values to bytes.
pub fn bytes_of<T: Plain>(values: &[T]) -> &[u8] {
    // SAFETY: there is no padding.
    unsafe { std::slice::from_raw_parts(values.as_ptr().cast(), size_of_val(values)) }
}

pub fn u32_at(b: &[u8], at: usize) -> u32 {
    b.get(at..at + 4).map_or(0, |b| u32::from_le_bytes([b[0], b[1], b[2], b[3]]))
}

/// A reader of the nodes of a block, in order.
pub struct Nodes<'a> {
    block: &'a [u8],
    at: usize,
    end: usize,
}

impl<'a> Nodes<'a> {
    /// Opens a block with the given number of nodes, and returns its row count.
    pub fn open(block: &'a [u8], nodes: usize) -> Result<(Self, usize), Unread> {
        let end = HEAD + NODE * nodes;
        let size = u32_at(block, 8) as usize;
        if block.len() < HEAD || size > block.len() || size < end || !size.is_multiple_of(8) {
            return Err("invalid column block size");
        }
        if u32_at(block, 4) as usize != nodes {
            return Err("the column block does not match the declared columns");
        }
        Ok((Self { block: &block[..size], at: HEAD, end }, u32_at(block, 0) as usize))
    }

    /// Returns the next node without consuming it.
    pub fn peek(&self) -> Node<'a> {
        Node { block: self.block, at: self.at, data: self.end }
    }

    /// Consumes the next node, which must have the given number of values.
    pub fn take(&mut self, length: usize, nullable: bool) -> Result<Node<'a>, Unread> {
        let node = self.peek();
        if self.at >= self.end || node.field(0) != length {
            return Err("invalid column length");
        }
        if !nullable && node.field(1) != 0 {
            return Err("a non-nullable column contains nulls");
        }
        self.at += NODE;
        Ok(node)
    }
}

/// A node, which locates the buffers of a column.
#[derive(Clone, Copy)]
pub struct Node<'a> {
    block: &'a [u8],
    at: usize,
    data: usize,
}

impl<'a> Node<'a> {
    fn field(&self, n: usize) -> usize {
        u32_at(self.block, self.at + 4 * n) as usize
    }

    pub fn length(&self) -> usize {
        self.field(0)
    }

    fn buffer<T: Plain>(&self, field: usize, n: usize) -> Result<&'a [T], Unread> {
        if n == 0 {
            return Ok(&[]);
        }
        let from = self.field(field);
        let bytes = n.checked_mul(size_of::<T>()).and_then(|size| self.block.get(from..from.checked_add(size)?));
        match bytes {
            Some(bytes) if from >= self.data && from.is_multiple_of(8) => cast(bytes).ok_or("misaligned column block"),
            _ => Err("a buffer is outside its column block"),
        }
    }

    /// The validity bitmap. If it is empty, no value is null.
    pub fn validity(&self, length: usize) -> Result<&'a [u8], Unread> {
        if self.field(1) == 0 { Ok(&[]) } else { self.buffer(1, length.div_ceil(8)) }
    }

    pub fn values<T: Plain>(&self, length: usize) -> Result<&'a [T], Unread> {
        self.buffer(2, length)
    }

    /// The offsets of the values in the child data: one more than the number of values, or none.
    pub fn offsets(&self, length: usize) -> Result<(&'a [u32], usize), Unread> {
        if length == 0 {
            return Ok((&[], 0));
        }
        let offsets = self.buffer::<u32>(2, length + 1)?;
        if offsets[0] != 0 {
            return Err("column offsets do not start at 0");
        }
        Ok((offsets, offsets[length] as usize))
    }

    pub fn texts(&self, length: usize) -> Result<Texts<'a>, Unread> {
        let (offsets, size) = self.offsets(length)?;
        if size != self.field(4) {
            return Err("the last column offset does not match the data size");
        }
        Ok(Texts { offsets, bytes: self.buffer(3, size)? })
    }
}

/// The values of a string or binary column.
#[derive(Clone, Copy)]
pub struct Texts<'a> {
    offsets: &'a [u32],
    bytes: &'a [u8],
}

impl<'a> Texts<'a> {
    /// Returns the i-th value. It cannot fail, so the compiler can remove the reads of an unused column.
    #[inline(always)]
    pub fn bytes(&self, i: usize) -> &'a [u8] {
        let (from, to) = range(self.offsets, i);
        self.bytes.get(from..to).unwrap_or_default()
    }

    #[inline(always)]
    pub fn text(&self, i: usize) -> &'a str {
        let bytes = self.bytes(i);
        if cfg!(target_family = "wasm") {
            // SAFETY: the writer of a sandbox's frames has validated the strings, which the ABI calls trusted.
            unsafe { std::str::from_utf8_unchecked(bytes) }
        } else {
            std::str::from_utf8(bytes).unwrap_or_default()
        }
    }

    /// Returns all bytes, and the range of the i-th value in them.
    #[inline]
    pub fn place(&self, i: usize) -> (&'a [u8], usize, usize) {
        let (from, to) = range(self.offsets, i);
        (self.bytes, from, to)
    }
}

/// Returns the range of the i-th value in the column's child data.
#[inline(always)]
pub fn range(offsets: &[u32], i: usize) -> (usize, usize) {
    match offsets.get(i..i + 2) {
        Some(&[from, to]) => (from as usize, to as usize),
        _ => (0, 0),
    }
}

/// Reports whether the i-th bit is set. All bits of an empty bitmap count as set.
#[inline(always)]
pub fn is_there(bits: &[u8], i: usize) -> bool {
    bits.is_empty() || bits.get(i / 8).is_some_and(|b| b >> (i % 8) & 1 == 1)
}

/// Writes a block at the end of a buffer, node by node.
pub struct BlockWriter<'a> {
    to: &'a mut Buffer,
    from: usize,
    node: usize,
    next: usize,
}

impl<'a> BlockWriter<'a> {
    pub fn begin(to: &'a mut Buffer, rows: usize, nodes: usize) -> Self {
        let from = to.zeros(HEAD + NODE * nodes);
        to.set_u32(from, rows as u32);
        to.set_u32(from + 4, nodes as u32);
        Self { to, from, node: 0, next: from + HEAD }
    }

    /// Starts the next node. `bits` is its validity bitmap, if it is nullable.
    pub fn node(&mut self, length: usize, bits: Option<&Bits>) {
        (self.node, self.next) = (self.next, self.next + NODE);
        self.to.set_u32(self.node, length as u32);
        if let Some(bits) = bits.filter(|b| !b.all_set()) {
            self.buffer(4, &bits.bits);
        }
    }

    fn buffer(&mut self, field: usize, bytes: &[u8]) {
        let at = self.to.len() - self.from;
        self.to.set_u32(self.node + field, at as u32);
        self.to.put(bytes);
        self.to.align();
    }

    pub fn values(&mut self, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.buffer(8, bytes);
        }
    }

    /// There is one more offset than there are ends.
    pub fn ends(&mut self, ends: &[u32]) {
        if ends.is_empty() {
            return;
        }
        let at = self.to.len() - self.from;
        self.to.set_u32(self.node + 8, at as u32);
        self.to.zeros(4);
        self.to.put(bytes_of(ends));
        self.to.align();
    }

    pub fn bytes(&mut self, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.buffer(12, bytes);
            self.to.set_u32(self.node + 16, bytes.len() as u32);
        }
    }

    pub fn finish(self) {
        self.to.align();
        let size = self.to.len() - self.from;
        self.to.set_u32(self.from + 8, size as u32);
    }
}

/// A bitmap.
#[derive(Default)]
pub struct Bits {
    bits: Vec<u8>,
    len: usize,
}

impl Bits {
    #[inline]
    pub fn push(&mut self, v: bool) {
        if self.len.is_multiple_of(8) {
            self.bits.push(0);
        }
        if let Some(last) = self.bits.last_mut() {
            *last |= u8::from(v) << (self.len % 8);
        }
        self.len += 1;
    }

    pub fn truncate(&mut self, n: usize) {
        if n >= self.len {
            return;
        }
        self.len = n;
        self.bits.truncate(n.div_ceil(8));
        if !n.is_multiple_of(8) {
            self.bits[n / 8] &= (1 << (n % 8)) - 1;
        }
    }

    pub fn as_slice(&self) -> &[u8] {
        &self.bits
    }

    fn all_set(&self) -> bool {
        let whole = self.len / 8;
        self.bits[..whole].iter().all(|&b| b == 0xff)
            && (self.len.is_multiple_of(8) || self.bits[whole] == (1 << (self.len % 8)) - 1)
    }
}
