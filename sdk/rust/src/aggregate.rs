//! Aggregate functions for SQL, which keep an accumulator per group. Each input row represents one group.

use crate::buffer::Buffer;
use crate::function::Function;
use crate::state::{Kept, State};
use crate::stored::{Misfit, Reader};

/// What is kept of a group; nothing is a new one.
#[track_caller]
pub fn unpack<S: State>(stored: Option<&[u8]>) -> crate::Result<S> {
    let Some(bytes) = stored else { return Ok(S::default()) };
    match <S as Kept>::take(Reader::new(bytes)) {
        Ok(kept) => Ok(kept),
        Err(Misfit) => Err(crate::Error::from("the stored accumulator has a different type: rename the function")),
    }
}

/// The same to be kept.
pub fn pack<S: State>(kept: &S) -> Vec<u8> {
    let mut b = Buffer::default();
    Kept::put(kept, &mut b);
    b.as_slice().to_vec()
}

impl Function {
    /// Says that it keeps a state for groups, and what it can do beside taking rows in.
    pub fn aggregate(&mut self, removes: bool, merges: bool) {
        self.aggregate = Some((removes, merges));
    }
}
