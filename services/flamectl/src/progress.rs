//! Progress bars and spinners. They are shown on the standard error if it is a terminal, and removed at the end.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};

/// Interval of the spinner.
const TICK: Duration = Duration::from_millis(150);

/// Creates a progress bar for sent bytes.
pub(crate) fn bytes(length: u64) -> ProgressBar {
    let bar = ProgressBar::new(length).with_finish(ProgressFinish::AndClear);
    style(&bar, "{bar:30} {bytes}/{total_bytes} {bytes_per_sec} {wide_msg}");
    bar
}

/// Creates a progress bar for long work, whose length in bytes is added later.
pub(crate) fn with_remaining_time() -> ProgressBar {
    let bar = ProgressBar::new(0).with_finish(ProgressFinish::AndClear);
    style(&bar, "{bar:30} {bytes}/{total_bytes}, {eta} left, {wide_msg}");
    bar
}

/// Creates a spinner with the number of received bytes, for a response of unknown length.
pub(crate) fn waiting(what: &str) -> ProgressBar {
    let bar = ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear);
    style(&bar, "{spinner} {msg} {bytes}");
    bar.set_message(what.to_owned());
    bar.enable_steady_tick(TICK);
    bar
}

/// Creates a progress bar for steps that each take a certain time. It is empty until [`advance`] is called.
pub(crate) fn steps() -> ProgressBar {
    let bar = ProgressBar::new(1).with_finish(ProgressFinish::AndClear);
    style(&bar, "{spinner} {bar:20} {elapsed} {wide_msg}");
    bar.enable_steady_tick(TICK);
    bar
}

pub(crate) fn advance(bar: &ProgressBar, spent: Duration, expected: Duration, message: String) {
    bar.set_length(expected.as_millis() as u64);
    bar.set_position(spent.as_millis() as u64);
    bar.set_message(message);
}

/// Sets the template of a bar. If the template is invalid, the default is used.
fn style(bar: &ProgressBar, template: &str) {
    if let Ok(style) = ProgressStyle::with_template(template) {
        bar.set_style(style);
    }
}
