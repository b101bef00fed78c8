//! Leaves the [warm-up](WarmUp) of a runtime out of the comparison of two versions.
//!
//! A quick one ends within the first step of a timeline. During a slow one, a JVM interprets and compiles its code, and some
//! function always has a larger share than in the old processes. So both sides are compared after it:
//!
//! ```text
//!   version 1   ###########################
//!   version 2                             ~~~~~~~####################
//!   before                  [             ]
//!   after                                        [             ]
//! ```
//!
//! Until the new version has been warm for [`MIN_AGE_MS`], its first minutes are compared, and only a gross cause counts.

use flamestore_compare::Sides;
use flamestore_model::senders::WarmUp;

use super::{MIN_AGE_MS, windows_from};
use crate::cause_site::compilation_share;
use crate::contrast::{Contrast, GROSS_RATIO};
use crate::fleet::VersionSpan;
use crate::grid::Grid;
use crate::history::History;
use crate::reader::{Reader, SideProfiles};
use crate::window::{Window, Windows};

/// A runtime warms up slowly, whatever its labels say, if its JIT compiler has this much more share than in the old
/// version, such as 3 % against 1 %.
const MIN_MORE_COMPILATION: f64 = 0.01;

/// Compares two spans. `first` are their windows from the start of the new processes on.
pub(super) async fn contrast<H: History>(
    reader: &mut Reader<'_, H>,
    windows: Windows<'_>,
    grid: &Grid,
    spans: Sides<&VersionSpan>,
    first: Sides<Window>,
) -> Result<Contrast, H::Error> {
    if reader.measure.warm_up == WarmUp::Quick {
        let profiles = reader.sides(first.as_ref().map(|window| &window.scope)).await?;
        if !compiles_more(&profiles) {
            return Contrast::of(reader, grid, first, profiles).await;
        }
    }
    if let Some(warm) = warm_windows(windows, spans, first.after.scope.from_ms) {
        let has_cold_baseline = warm.before.scope.from_ms < spans.before.from_ms + WarmUp::Slow.ms();
        let mut contrast = Contrast::read(reader, grid, warm).await?;
        contrast.has_cold_baseline = has_cold_baseline;
        return Ok(contrast);
    }
    let mut contrast = Contrast::read(reader, grid, first).await?;
    contrast.is_warming_up = true;
    contrast.suspects.retain(|it| it.is_certain && !it.is_of_runtime() && 1.0 + it.change >= GROSS_RATIO);
    Ok(contrast)
}

fn compiles_more(profiles: &SideProfiles) -> bool {
    let shares = profiles.trees.as_ref().map(compilation_share);
    shares.after >= shares.before + MIN_MORE_COMPILATION
}

/// Returns the windows after a slow warm-up, unless the new span has too little data there. The old one also loses its own
/// warm-up, which would hide a regression, if its start is known and enough remains.
fn warm_windows(windows: Windows<'_>, spans: Sides<&VersionSpan>, start_ms: i64) -> Option<Sides<Window>> {
    let has_enough = |window: &Window| window.load.covered_ms >= MIN_AGE_MS as f64;
    let Sides { mut before, after } = windows_from(windows, spans, start_ms + WarmUp::Slow.ms());
    if windows.fleet.predecessor(spans.before).is_some() {
        let from_ms = before.scope.from_ms.max(spans.before.from_ms + WarmUp::Slow.ms());
        let warm = windows.of(spans.before, from_ms, before.scope.until_ms);
        if has_enough(&warm) {
            before = warm;
        }
    }
    has_enough(&after).then_some(Sides { before, after })
}
