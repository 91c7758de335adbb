//! The functions that the module exports to the host (abi/README.md, section 8).

use std::cell::RefCell;
use std::panic;

use crate::abi;
use crate::buffer::Buffer;
use crate::call::panic_text;
use crate::host;
use crate::run::Instance;

thread_local! {
    static ARGUMENT: RefCell<Buffer> = RefCell::default();
    static INSTANCE: RefCell<Instance> = RefCell::default();
}

fn with_instance(ask: impl FnOnce(&mut Instance) -> u64) -> u64 {
    INSTANCE.with_borrow_mut(ask)
}

unsafe extern "C" {
    /// Runs the constructors that register the functions. Calling them here keeps the linker from doing so before every
    /// export.
    fn __wasm_call_ctors();
}

#[unsafe(no_mangle)]
extern "C" fn _initialize() {
    // SAFETY: it is called once, before anything else.
    unsafe { __wasm_call_ctors() }
    panic::set_hook(Box::new(|info| {
        // The host reads the dead letter's reason from a line with this prefix.
        host::ask(|h| h.log(abi::LOG_ERROR, &panic_text(info)));
    }));
}

#[unsafe(no_mangle)]
extern "C" fn weir_abi_v1() -> u32 {
    abi::ABI_MINOR
}

#[unsafe(no_mangle)]
extern "C" fn weir_alloc(size: usize) -> *mut u8 {
    ARGUMENT.with_borrow_mut(|b| {
        b.clear();
        b.reserve(size)
    })
}

/// # Safety
/// The host has written n bytes at p, which came from `weir_alloc`.
unsafe fn argument<'a>(p: *const u8, n: usize) -> &'a [u8] {
    // SAFETY: guaranteed by the caller.
    if n == 0 { &[] } else { unsafe { std::slice::from_raw_parts(p, n) } }
}

fn packed(answer: &[u8]) -> u64 {
    (answer.as_ptr() as u64) << 32 | answer.len() as u64
}

#[unsafe(no_mangle)]
unsafe extern "C" fn weir_describe(p: *const u8, n: usize) -> u64 {
    // SAFETY: guaranteed by the ABI, here and below.
    with_instance(|i| packed(i.describe(unsafe { argument(p, n) })))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn weir_open(p: *const u8, n: usize) -> u64 {
    with_instance(|i| packed(i.open(unsafe { argument(p, n) })))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn weir_call(handle: u32, p: *const u8, n: usize) -> u64 {
    with_instance(|i| packed(i.call(handle, unsafe { argument(p, n) })))
}
