//! The functions that `web/worker.js` calls. Both sides exchange bytes through a list of buffers, so no Rust code dereferences a pointer.

#![cfg(target_family = "wasm")]
#![expect(unsafe_code, reason = "`no_mangle` exports a function; the prefix keeps the names unique")]

use std::cell::RefCell;

use assent_ledger::ids::Time;
use assent_verifier::browser;

thread_local! {
    static BUFFERS: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// Appends a buffer, and returns the address at which the caller fills it.
#[unsafe(no_mangle)]
pub extern "C" fn assent_push(length: usize) -> *mut u8 {
    let mut buffer = vec![0; length];
    let address = buffer.as_mut_ptr();
    BUFFERS.with_borrow_mut(|buffers| buffers.push(buffer));
    address
}

/// Consumes two buffers, a file's name and its content. Returns whether the file was added.
#[unsafe(no_mangle)]
pub extern "C" fn assent_add_file() -> bool {
    let Ok([name, content]) = <[Vec<u8>; 2]>::try_from(BUFFERS.take()) else { return false };
    browser::add_file(&String::from_utf8_lossy(&name), content).is_ok()
}

/// Consumes the buffers as arguments, and returns the exit code. Leaves the output in buffer 0, and a verified page in buffer 1.
#[unsafe(no_mangle)]
pub extern "C" fn assent_verify(unix_micros: u64) -> u8 {
    let arguments = BUFFERS.take().into_iter().map(|argument| String::from_utf8_lossy(&argument).into_owned());
    let (code, text, page) = browser::verify(arguments, Time(unix_micros));
    BUFFERS.set(vec![text.into_bytes(), page.unwrap_or_default()]);
    code
}

/// A buffer's address.
#[unsafe(no_mangle)]
pub extern "C" fn assent_address(index: usize) -> *const u8 {
    BUFFERS.with_borrow(|buffers| buffers.get(index).map_or(std::ptr::null(), Vec::as_ptr))
}

/// A buffer's length, in bytes.
#[unsafe(no_mangle)]
pub extern "C" fn assent_length(index: usize) -> usize {
    BUFFERS.with_borrow(|buffers| buffers.get(index).map_or(0, Vec::len))
}
