//! A growable byte buffer, aligned to 8 bytes as the ABI requires.

use std::alloc::{Layout, alloc, dealloc, handle_alloc_error, realloc};
use std::ptr::{self, NonNull};

const ALIGN: usize = 8;

/// A growable buffer like `Vec<u8>`, whose short writes compile to few instructions. In the sandbox, a call or a
/// `memory.copy` costs more than copying a few bytes.
pub struct Buffer {
    at: NonNull<u8>,
    cap: usize,
    len: usize,
}

// SAFETY: it owns its memory, as a Vec does.
unsafe impl Send for Buffer {}

impl Default for Buffer {
    fn default() -> Self {
        Self { at: NonNull::<u64>::dangling().cast(), cap: 0, len: 0 }
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        if self.cap > 0 {
            // SAFETY: `room` allocated it with this layout.
            unsafe { dealloc(self.at.as_ptr(), Layout::from_size_align_unchecked(self.cap, ALIGN)) }
        }
    }
}

impl Buffer {
    #[allow(clippy::len_without_is_empty)] // nobody asks
    pub fn len(&self) -> usize {
        self.len
    }

    pub fn clear(&mut self) {
        self.len = 0;
    }

    pub fn truncate(&mut self, len: usize) {
        self.len = self.len.min(len);
    }

    pub fn as_slice(&self) -> &[u8] {
        // SAFETY: len bytes are written.
        unsafe { std::slice::from_raw_parts(self.at.as_ptr(), self.len) }
    }

    pub fn as_mut_slice(&mut self) -> &mut [u8] {
        // SAFETY: as above.
        unsafe { std::slice::from_raw_parts_mut(self.at.as_ptr(), self.len) }
    }

    /// Returns the end of the buffer, after reserving n more bytes.
    #[inline(always)]
    fn room(&mut self, n: usize) -> *mut u8 {
        if self.cap - self.len < n {
            self.grow(n);
        }
        // SAFETY: len <= cap.
        unsafe { self.at.as_ptr().add(self.len) }
    }

    /// Reserves n bytes that the caller writes.
    pub fn reserve(&mut self, n: usize) -> *mut u8 {
        self.room(n.max(1))
    }

    #[cold]
    #[inline(never)]
    fn grow(&mut self, n: usize) {
        let cap = (self.len + n).max(2 * self.cap).max(64).next_multiple_of(ALIGN);
        let layout = Layout::from_size_align(cap, ALIGN).expect("the buffer exceeds the address space");
        // SAFETY: cap is not 0, and the old memory was allocated with its own layout.
        let at = unsafe {
            match self.cap {
                0 => alloc(layout),
                old => realloc(self.at.as_ptr(), Layout::from_size_align_unchecked(old, ALIGN), cap),
            }
        };
        self.at = NonNull::new(at).unwrap_or_else(|| handle_alloc_error(layout));
        self.cap = cap;
    }

    /// Appends bytes.
    #[inline]
    pub fn put(&mut self, bytes: &[u8]) {
        let to = self.room(bytes.len());
        // SAFETY: the space is reserved and not aliased.
        unsafe { copy(bytes.as_ptr(), to, bytes.len()) }
        self.len += bytes.len();
    }

    #[inline(always)]
    pub fn byte(&mut self, v: u8) {
        let to = self.room(1);
        // SAFETY: there is room.
        unsafe { to.write(v) }
        self.len += 1;
    }

    /// Appends zeros, and returns their offset.
    pub fn zeros(&mut self, n: usize) -> usize {
        let to = self.room(n);
        // SAFETY: there is room.
        unsafe { ptr::write_bytes(to, 0, n) }
        self.len += n;
        self.len - n
    }

    /// Pads to the next multiple of 8.
    pub fn align(&mut self) {
        self.zeros(self.len.next_multiple_of(ALIGN) - self.len);
    }

    pub fn set_u16(&mut self, at: usize, v: u16) {
        self.as_mut_slice()[at..at + 2].copy_from_slice(&v.to_le_bytes());
    }

    pub fn set_u32(&mut self, at: usize, v: u32) {
        self.as_mut_slice()[at..at + 4].copy_from_slice(&v.to_le_bytes());
    }

    /// Appends a varint, with seven bits per byte. A branch per byte would be mispredicted because lengths vary, so
    /// this stores eight bytes and keeps only the required ones.
    #[inline(always)]
    pub fn uvarint(&mut self, mut v: u64) {
        if v >> 56 != 0 {
            return self.long(v);
        }
        let (to, n) = (self.room(8), (70 - (v | 1).leading_zeros() as usize) / 7);
        v = (v & 0x0fff_ffff) | (v & 0x00ff_ffff_f000_0000) << 4;
        v = (v & 0x0000_3fff_0000_3fff) | (v & 0x0fff_c000_0fff_c000) << 2;
        v = (v & 0x007f_007f_007f_007f) | (v & 0x3f80_3f80_3f80_3f80) << 1;
        v |= 0x8080_8080_8080_8080 & ((1 << (8 * (n - 1))) - 1);
        // SAFETY: there is room for eight bytes.
        unsafe { to.cast::<[u8; 8]>().write(v.to_le_bytes()) }
        self.len += n;
    }

    #[cold]
    fn long(&mut self, mut v: u64) {
        let (to, mut n) = (self.room(10), 0);
        while v >= 0x80 {
            // SAFETY: there is room for ten bytes.
            unsafe { to.add(n).write(v as u8 | 0x80) }
            n += 1;
            v >>= 7;
        }
        unsafe { to.add(n).write(v as u8) }
        self.len += n + 1;
    }
}

/// Copies short slices with words that can overlap. A loop would be compiled to `memory.copy`.
///
/// # Safety
/// `from` and `to` are valid for n bytes and do not overlap.
#[inline]
unsafe fn copy(from: *const u8, to: *mut u8, n: usize) {
    macro_rules! words {
        ($t:ty: $($at:expr),*) => {{
            // SAFETY: each offset and its word are within n bytes, and byte arrays require no alignment.
            unsafe { $(to.add($at).cast::<$t>().write(from.add($at).cast::<$t>().read());)* }
        }};
    }
    match n {
        0 => {}
        1..=3 => words!(u8: 0, n / 2, n - 1),
        4..=7 => words!([u8; 4]: 0, n - 4),
        8..=16 => words!([u8; 8]: 0, n - 8),
        17..=32 => words!([u8; 8]: 0, 8, n - 16, n - 8),
        33..=64 => words!([u8; 8]: 0, 8, 16, 24, n - 32, n - 24, n - 16, n - 8),
        // SAFETY: guaranteed by the caller.
        _ => unsafe { ptr::copy_nonoverlapping(from, to, n) },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_of_all_lengths_are_copied() {
        let all: Vec<u8> = (0..200).collect();
        let mut b = Buffer::default();
        let mut want = Vec::new();
        for n in 0..all.len() {
            b.put(&all[..n]);
            want.extend_from_slice(&all[..n]);
        }
        assert_eq!(b.as_slice(), want);
        assert_eq!(b.as_slice().as_ptr() as usize % ALIGN, 0);
    }

    #[test]
    fn varints_have_seven_bits_per_byte() {
        for shift in 0..64 {
            for v in [1u64 << shift, (1 << shift) - 1, (1 << shift) + 1, u64::MAX >> shift] {
                let (mut b, mut want, mut rest) = (Buffer::default(), Vec::new(), v);
                b.uvarint(v);
                while rest >= 0x80 {
                    want.push(rest as u8 | 0x80);
                    rest >>= 7;
                }
                want.push(rest as u8);
                assert_eq!(b.as_slice(), want, "{v}");
            }
        }
    }
}
