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
//!
//! The searches for steps and episodes leave out the same times, which [`WarmUps`] lists.

use std::ops::Range;

use flamestore_compare::Sides;
use flamestore_model::senders::WarmUp;

use super::{Deploy, MIN_AGE_MS, Succession, windows_from};
use crate::cause_site::compilation_share;
use crate::change_point::PRECISION_MS;
use crate::contrast::{Contrast, GROSS_RATIO};
use crate::fleet::{Fleet, VersionSpan};
use crate::grid::Grid;
use crate::history::{History, HistoryScope};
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
        contrast.warm_up = WarmUp::Slow;
        contrast.has_cold_baseline = has_cold_baseline;
        return Ok(contrast);
    }
    let mut contrast = Contrast::read(reader, grid, first).await?;
    contrast.warm_up = WarmUp::Slow;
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

/// The slow warm-ups of a history. Those of one span are in the order of their times.
#[derive(Debug)]
pub(crate) struct WarmUps(Vec<ColdTime>);

#[derive(Debug)]
struct ColdTime {
    /// The index of its span in the fleet.
    span: usize,
    /// That of a restart begins with its rollout.
    range_ms: Range<i64>,
}

impl WarmUps {
    /// The first version of a history has no deploy, but can be as young as the others.
    pub(super) fn of_versions(fleet: &Fleet, warm_up: WarmUp) -> WarmUps {
        let cold_time = |(span, version): (usize, &VersionSpan)| ColdTime {
            span,
            range_ms: version.from_ms..version.from_ms + warm_up.ms(),
        };
        WarmUps(if warm_up == WarmUp::Slow {
            fleet.spans.iter().enumerate().map(cold_time).collect()
        } else {
            Vec::new()
        })
    }

    pub(super) fn add(&mut self, fleet: &Fleet, succession: &Succession) {
        let Sides { before: old, after: new } = succession.spans(fleet);
        let from_ms = if succession.parts.is_some() { old.until_ms } else { new.from_ms };
        let range_ms = from_ms..new.from_ms + WarmUp::Slow.ms();
        self.0.push(ColdTime { span: succession.indexes.after, range_ms });
    }

    /// Returns the parts of all spans between their warm-ups.
    pub(crate) fn warm_spans(&self, fleet: &Fleet) -> Vec<VersionSpan> {
        let mut parts = Vec::new();
        for (index, span) in fleet.spans.iter().enumerate() {
            let mut from_ms = span.from_ms;
            for cold in self.0.iter().filter(|cold| cold.span == index) {
                parts.extend(fleet.part_of_span(span, from_ms, cold.range_ms.start));
                from_ms = cold.range_ms.end;
            }
            parts.extend(fleet.part_of_span(span, from_ms, span.until_ms));
        }
        parts
    }

    /// Returns whether one warm-up of a span has more than half of a time. Its shares would look like variation, like a step, or like the end
    /// of a regression.
    pub(crate) fn dominate(&self, span: usize, scope: &HistoryScope) -> bool {
        let shared_ms =
            |cold: &ColdTime| cold.range_ms.end.min(scope.until_ms) - cold.range_ms.start.max(scope.from_ms);
        self.0.iter().any(|cold| cold.span == span && 2 * shared_ms(cold) > scope.length())
    }

    pub(crate) fn includes(&self, time_ms: i64) -> bool {
        self.0.iter().any(|cold| cold.range_ms.contains(&time_ms))
    }

    /// Returns whether an estimated time may be in a warm-up.
    pub(crate) fn may_include(&self, time_ms: i64) -> bool {
        self.includes(time_ms - PRECISION_MS) || self.includes(time_ms + PRECISION_MS)
    }
}

impl Deploy {
    /// Returns the times at which to look for a step next to a slow warm-up, if the comparison has shown a change that did not come
    /// with the deploy. The shares of the cold minutes hide the time of such a step. These times leave it a side of [`MIN_AGE_MS`].
    pub(crate) fn times_beside_warm_up(&self, fleet: &Fleet) -> Vec<i64> {
        if !self.has_other_change || self.contrast.warm_up != WarmUp::Slow {
            return Vec::new();
        }
        let Sides { before: old, after: new } = self.spans(fleet);
        let room_ms = MIN_AGE_MS + PRECISION_MS;
        vec![old.until_ms - room_ms, new.from_ms + WarmUp::Slow.ms() + room_ms]
    }
}
