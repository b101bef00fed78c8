//! Reads the source lines of a function on both sides, to find the one that has most of its growth.

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_model::{Fault, TreeQuery};
use flamestore_plan::Session;
use flamestore_report::regressions::SourcePosition;
use flamestore_tasks::blocking;
use flamestore_verdict::changed_line::{Line, changed_line};

use crate::confined::unless_refused;
use crate::lines::clipped;

/// `stacks` select the change before and after it, and `old_part` is the part of their later amount that they would have
/// without it. Finds nothing if a limit forbids the read.
pub(crate) async fn read_changed_line(
    session: &Session,
    stacks: [TreeQuery; 2],
    place: &str,
    old_part: f64,
) -> Result<Option<SourcePosition>, Fault> {
    let lines = unless_refused("source line", lines_of_sides(session, stacks, place).await)?;
    Ok(changed_line(lines, old_part).map(|position| SourcePosition { file: clipped(&position.file), ..position }))
}

async fn lines_of_sides(session: &Session, stacks: [TreeQuery; 2], place: &str) -> Result<Sides<Vec<Line>>, Fault> {
    let queries = stacks.map(Query::Profile);
    let mut profiles = session.read_all(&queries);
    let mut sides = Sides::<Vec<Line>>::default();
    for lines in [&mut sides.before, &mut sides.after] {
        let profile = profiles.next().await?.profile()?.value;
        let place = place.to_owned();
        let (total, values) = blocking(move || (profile.total().max(1), profile.innermost_lines(&place))).await?;
        for ((file, line), value) in values {
            lines.push(Line { position: SourcePosition { file, line }, part: value as f64 / total as f64 });
        }
    }
    Ok(sides)
}
