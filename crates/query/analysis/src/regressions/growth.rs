//! Handles `/api/v1/growth`: the growth of a level within processes, by function.

use flamestore_detect::{LeakSides, growth_report};
use flamestore_model::frame::is_anonymous;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::marks::Mark;
use flamestore_model::{Fault, LabelQuery, LabelsWanted, value_of};
use flamestore_plan::Session;
use flamestore_report::growth::GrowthReport;
use serde::{Deserialize, Serialize};

use super::Subject;
use super::history::history_of_series;
use crate::quantities::without_end;
use crate::stacktraces::MergeRequest;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GrowthRequest {
    pub selection: MergeRequest,
    pub limit: usize,
}

pub(crate) async fn answer_growth(
    session: &Session,
    GrowthRequest { selection, limit }: GrowthRequest,
) -> Result<GrowthReport, Fault> {
    let profile_type = &selection.wanted.profile_type;
    if !profile_type.is_gauge() {
        return Err(Fault::invalid(format!(
            "{profile_type} is a rate, and only gauges grow: use a type such as inuse_space"
        )));
    }
    let mut report = GrowthReport::default();
    if let Some(range) = selection.range(&session.limits)? {
        let select = selection.wanted.over(without_end(range)).select;
        let series = session.labels(LabelQuery { select, wanted: LabelsWanted::All }).await?;
        let service = series.first().and_then(|set| value_of(set, SERVICE_NAME));
        if series.iter().any(|set| value_of(set, SERVICE_NAME) != service) {
            return Err(Fault::invalid("the selection has several services, but growth is measured in one: select it"));
        }
        let service = service.unwrap_or_default().to_owned();
        let subject = Subject::new(&service, profile_type.clone());
        let history = history_of_series(session, &subject, selection.wanted.selector.clone(), &series);
        let from_ms = range.from_nanos / 1_000_000;
        let until_ms = range.to_nanos / 1_000_000;
        let growth = growth_report(&history, history.measure(), from_ms, until_ms).await?;
        report = growth.report;
        for LeakSides { row, place, scopes, old_part } in growth.leaks {
            if is_anonymous(&place) {
                report.rows[row].source =
                    history.source([&scopes.before, &scopes.after], &place, &place, old_part).await?;
            }
        }
        for row in &mut report.rows {
            row.file = history.function_labels.take_file(&mut row.name);
            row.caller_file = row.caller.as_mut().and_then(|caller| history.function_labels.take_file(caller));
        }
        if history.misses_leaks {
            report.not_judged = Some(Mark::NEW_LIVE_OBJECTS.text.to_owned());
        }
    }
    report.rows.truncate(limit);
    Ok(GrowthReport { profile_type: profile_type.to_string(), unit: profile_type.sample_unit.clone(), ..report })
}
