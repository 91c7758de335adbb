//! Timers of the current key.

use std::cell::RefCell;

use crate::abi;
use crate::block::{BlockWriter, Plain, bytes_of};
use crate::buffer::Buffer;
use crate::call::{self, Now};
use crate::container;
use crate::function::{Function, Live, Opening, Options, Param, Role};
use crate::time::Timestamp;

struct Change {
    cause: u32,
    slot: u32,
    kind: i8,
    op: i8,
    timer: i16,
    time: i64,
}

const PER_CHANGE: usize = 24;

thread_local! {
    // Of all timers together, in the order of causes, as an answer has them.
    static CHANGES: RefCell<Vec<Change>> = const { RefCell::new(Vec::new()) };
}

pub fn begin() {
    CHANGES.with_borrow_mut(Vec::clear);
}

pub fn undo(cause: u32) {
    CHANGES.with_borrow_mut(|all| all.retain(|c| c.cause < cause));
}

pub fn any() -> bool {
    CHANGES.with_borrow(|all| !all.is_empty())
}

/// Writes the section of timers, if there is anything to say.
pub fn write(to: &mut Buffer) {
    fn column<T: Plain>(b: &mut BlockWriter<'_>, all: &[Change], of: impl Fn(&Change) -> T) {
        b.node(all.len(), None);
        b.values(bytes_of(&all.iter().map(of).collect::<Vec<_>>()));
    }
    CHANGES.with_borrow(|all| {
        if all.is_empty() {
            return;
        }
        container::section(to, abi::EFFECTS_TIMERS, 0, true, |to| {
            let mut b = BlockWriter::begin(to, all.len(), 6);
            column(&mut b, all, |c| c.cause);
            column(&mut b, all, |c| c.slot);
            column(&mut b, all, |c| c.kind);
            column(&mut b, all, |c| c.op);
            column(&mut b, all, |c| c.timer);
            column(&mut b, all, |c| c.time);
            b.finish();
        });
    });
}

/// A timer that is open.
pub struct Clock {
    number: i16,
    now: Now,
}

impl Live for Clock {}

impl Clock {
    fn make(_: &Opening<'_>, number: usize) -> Result<Box<dyn Live>, String> {
        Ok(Box::new(Self { number: number as i16, now: Now::NONE }))
    }

    fn change(&self, kind: u32, op: u32, at: Timestamp) {
        let Now { cause, slot, .. } = self.now;
        let c = Change { cause, slot, kind: kind as i8, op: op as i8, timer: self.number, time: at.micros() };
        CHANGES.with_borrow_mut(|all| all.push(c));
        call::spend(PER_CHANGE);
    }
}

macro_rules! timers {
    ($($(#[$doc:meta])* $name:ident, $kind:expr, $cause:expr;)*) => { $(
        $(#[$doc])*
        ///
        /// A key can set the timer for any number of times. Setting it twice for the same time fires it once.
        /// Its handler is the function with the same name and the attribute `#[weir::timer(...)]`.
        #[repr(transparent)]
        pub struct $name(Clock);

        impl $name {
            /// Sets the timer for the current key. If the time has already passed, the timer fires in a later call.
            pub fn set(&mut self, at: Timestamp) {
                self.0.change($kind, abi::TIMER_OP_SET, at);
            }

            /// Deletes the timer that was set for exactly that time, if there is one.
            pub fn delete(&mut self, at: Timestamp) {
                self.0.change($kind, abi::TIMER_OP_DELETE, at);
            }
        }

        impl Param for $name {
            type Live = Clock;

            fn declare(f: &mut Function, _: &'static str, options: &Options) -> usize {
                let number = f.timer(options.name, $cause);
                f.part::<Clock>(Role::Timer, options.name, number, Clock::make)
            }

            fn lend(live: &mut Clock, now: Now) -> &mut Self {
                live.now = now;
                // SAFETY: a timer is a clock and nothing else.
                unsafe { &mut *std::ptr::from_mut(live).cast() }
            }
        }
    )* };
}
timers! {
    /// A timer that fires when the watermark reaches its time.
    EventTimer, abi::TIMER_EVENT, abi::CAUSE_EVENT_TIMER;
    /// A timer that fires when the clock reaches its time.
    ProcessingTimer, abi::TIMER_PROCESSING, abi::CAUSE_PROCESSING_TIMER;
}
