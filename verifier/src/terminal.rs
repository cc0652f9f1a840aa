//! The terminal: makes untrusted text safe to print, formats counts, and shows progress.

use std::io::{self, IsTerminal as _, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

pub use assent_calls::{counted, counted_as};
use assent_evidence::is_hidden;

const REDRAW_INTERVAL: Duration = Duration::from_millis(250);

static SHOWS_PROGRESS: AtomicBool = AtomicBool::new(false);

/// The text on one line, with control and invisible characters escaped.
pub fn printable(text: &str) -> String {
    text.chars().map(|c| if is_hidden(c) { c.escape_unicode().to_string() } else { c.to_string() }).collect()
}

/// Makes each [`Meter`] draw on standard error, if that is a terminal.
pub fn show_progress() {
    SHOWS_PROGRESS.store(io::stderr().is_terminal(), Ordering::Relaxed);
}

/// One line that counts verified entries. It disappears when it is dropped.
pub struct Meter {
    total: u64,
    /// `None` if progress is not shown. WebAssembly has no clock to read.
    drawn: Option<Instant>,
    is_visible: bool,
}

#[cfg_attr(target_family = "wasm", expect(clippy::disallowed_methods, reason = "the page shows no progress"))]
impl Meter {
    pub fn new(total: u64) -> Meter {
        Meter { total, drawn: SHOWS_PROGRESS.load(Ordering::Relaxed).then(Instant::now), is_visible: false }
    }

    pub fn show(&mut self, position: u64) {
        if self.drawn.is_some_and(|drawn| drawn.elapsed() >= REDRAW_INTERVAL) {
            let percent = position.saturating_mul(100) / self.total.max(1);
            let _ = write!(io::stderr(), "\rverifying entry {position} of {} ({percent} %)", self.total);
            (self.drawn, self.is_visible) = (Some(Instant::now()), true);
        }
    }
}

impl Drop for Meter {
    fn drop(&mut self) {
        if self.is_visible {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
    }
}
