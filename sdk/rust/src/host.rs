//! The module's imports from the host (abi/README.md, section 11). In tests, the harness provides them.

/// The services that a host provides to a module. Strings are lines, and map keys are canonical bytes.
pub trait Host {
    fn log(&self, level: u32, text: &str);
    fn metric(&self, kind: u32, name: &str, value: f64);
    /// The length of a map's value, which is copied if it fits.
    fn state_get(&self, state: u32, slot: u32, key: &[u8], to: &mut [u8]) -> Option<usize>;
    fn state_put(&self, state: u32, slot: u32, key: &[u8], value: &[u8]);
    fn state_delete(&self, state: u32, slot: u32, key: &[u8]);
    fn state_append(&self, state: u32, slot: u32, value: &[u8]);
    fn state_clear(&self, state: u32, slot: u32);
    /// Reads a page of entries after a key, and returns their count and size. With a count of 0, a nonzero size is the
    /// space that the next entry requires.
    fn state_scan(&self, state: u32, slot: u32, after: Option<&[u8]>, to: &mut [u8]) -> (usize, usize);
}

#[cfg(target_family = "wasm")]
mod sandbox {
    use super::Host;

    #[link(wasm_import_module = "weir")]
    unsafe extern "C" {
        fn log(level: u32, p: *const u8, n: usize);
        fn metric(kind: u32, p: *const u8, n: usize, value: f64);
        fn state_get(state: u32, slot: u32, k: *const u8, kn: usize, p: *mut u8, cap: usize) -> i64;
        fn state_put(state: u32, slot: u32, k: *const u8, kn: usize, p: *const u8, n: usize);
        fn state_delete(state: u32, slot: u32, k: *const u8, kn: usize);
        fn state_append(state: u32, slot: u32, p: *const u8, n: usize);
        fn state_clear(state: u32, slot: u32);
        fn state_scan(state: u32, slot: u32, k: *const u8, kn: usize, p: *mut u8, cap: usize) -> i64;
    }

    /// The host that runs the module.
    pub struct Sandbox;

    // SAFETY, for all calls below: the host reads and writes within the given lengths, and retains no pointer.
    impl Host for Sandbox {
        fn log(&self, level: u32, text: &str) {
            unsafe { log(level, text.as_ptr(), text.len()) }
        }

        fn metric(&self, kind: u32, name: &str, value: f64) {
            unsafe { metric(kind, name.as_ptr(), name.len(), value) }
        }

        fn state_get(&self, state: u32, slot: u32, key: &[u8], to: &mut [u8]) -> Option<usize> {
            let n = unsafe { state_get(state, slot, key.as_ptr(), key.len(), to.as_mut_ptr(), to.len()) };
            usize::try_from(n).ok()
        }

        fn state_put(&self, state: u32, slot: u32, key: &[u8], value: &[u8]) {
            unsafe { state_put(state, slot, key.as_ptr(), key.len(), value.as_ptr(), value.len()) }
        }

        fn state_delete(&self, state: u32, slot: u32, key: &[u8]) {
            unsafe { state_delete(state, slot, key.as_ptr(), key.len()) }
        }

        fn state_append(&self, state: u32, slot: u32, value: &[u8]) {
            unsafe { state_append(state, slot, value.as_ptr(), value.len()) }
        }

        fn state_clear(&self, state: u32, slot: u32) {
            unsafe { state_clear(state, slot) }
        }

        fn state_scan(&self, state: u32, slot: u32, after: Option<&[u8]>, to: &mut [u8]) -> (usize, usize) {
            let (k, n) = after.map_or((std::ptr::null(), usize::MAX), |k| (k.as_ptr(), k.len()));
            let page = unsafe { state_scan(state, slot, k, n, to.as_mut_ptr(), to.len()) } as u64;
            ((page >> 32) as usize, page as u32 as usize)
        }
    }
}

/// Calls the host of this thread.
#[cfg(target_family = "wasm")]
pub fn ask<T>(what: impl FnOnce(&dyn Host) -> T) -> T {
    what(&sandbox::Sandbox)
}

#[cfg(not(target_family = "wasm"))]
pub use outside::{ask, serve};

#[cfg(not(target_family = "wasm"))]
mod outside {
    use std::cell::RefCell;
    use std::rc::Rc;

    use super::Host;

    thread_local! {
        static HOST: RefCell<Option<Rc<dyn Host>>> = const { RefCell::new(None) };
    }

    /// Calls the host of this thread.
    pub fn ask<T>(what: impl FnOnce(&dyn Host) -> T) -> T {
        let host = HOST.with_borrow(Clone::clone);
        what(
            &*host.expect("logs, metrics, maps and lists require a host: run the function with weir::testing::Harness"),
        )
    }

    /// Sets the host of this thread while `run` runs.
    pub fn serve<T>(host: Rc<dyn Host>, run: impl FnOnce() -> T) -> T {
        let before = HOST.replace(Some(host));
        let result = run();
        HOST.set(before);
        result
    }
}
