//! Aggregate functions for SQL, which keep an accumulator per group. Each input row represents one group.

use crate::buffer::Buffer;
use crate::function::Function;
use crate::state::{Kept, State};
use crate::stored::{Misfit, Reader};

/// Decodes the stored accumulator of a group. A missing value means a new group.
#[track_caller]
pub fn unpack<S: State>(stored: Option<&[u8]>) -> crate::Result<S> {
    let Some(bytes) = stored else { return Ok(S::default()) };
    match <S as Kept>::take(Reader::new(bytes)) {
        Ok(kept) => Ok(kept),
        Err(Misfit) => Err(crate::Error::from("the stored accumulator has a different type: rename the function")),
    }
}

/// Encodes an accumulator for storage.
pub fn pack<S: State>(kept: &S) -> Vec<u8> {
    let mut b = Buffer::default();
    Kept::put(kept, &mut b);
    b.as_slice().to_vec()
}

impl Function {
    /// Declares an aggregate function, and the operations that it supports besides adding rows.
    pub fn aggregate(&mut self, removes: bool, merges: bool) {
        self.aggregate = Some((removes, merges));
    }
}
