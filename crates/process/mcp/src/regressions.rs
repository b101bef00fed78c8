//! The tool `regressions`.

use flamestore_analysis::regressions::RegressionRequest;
use flamestore_model::frame::without_position;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::HOUR_MS;
use flamestore_model::time_text::rfc3339;
use flamestore_model::{Fault, MillisRange, Missing, ProfileType, QueryText};
use flamestore_report::regressions::{
    ALL_FUNCTIONS, CORES, CheckStatus, LIMITS_OF_SEARCH, QueryWindow, Regression, RegressionReport, RegressionState,
    ShareEstimate,
};

use crate::arguments::Arguments;
use crate::links::period_parameters;
use crate::page::{Page, Table, header, percentage};
use crate::scope;
use crate::tools::Tool;
use crate::{Toolbox, names};

const MAX_LISTED_SERVICES: usize = 6;

impl Toolbox {
    pub(crate) async fn regressions(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let selector = scope::selector(arguments)?;
        let period = self.period(arguments, HOUR_MS)?;
        // A mistyped service must not look like one without regressions.
        self.stored(&selector, period, Vec::new()).await?;
        let request = RegressionRequest { selector, from_ms: period.from_ms, until_ms: period.until_ms };
        let report = flamestore_findings::search::regressions(&self.context, &self.caller, &request).await?;
        let mut report = report.in_one_list();
        if report.partial && self.caller.report.completeness().is_complete() {
            self.caller.report.add(Default::default(), &Missing::Process("the search of some services".into()).into());
        }
        report.regressions.sort_by_key(|regression| regression.state != RegressionState::Open);

        let cores = |regression: &Regression| if regression.cost_unit == CORES { regression.cost } else { 0.0 };
        let all_cores: f64 = report.regressions.iter().map(cores).sum();
        let share = |regression: &Regression| if all_cores > 0.0 { cores(regression) / all_cores } else { 0.0 };
        let row = |regression: &Regression| (share(regression), cells(regression, arguments));
        let table = Table {
            header: header(&[
                "state",
                "cost",
                "before",
                "after",
                "instances",
                "since",
                "type",
                "service",
                "version",
                "size",
                "function",
            ]),
            rows: report.regressions.iter().take(arguments.max_rows()).map(row).collect(),
            all: (report.regressions.len(), report.regressions.iter().map(share).sum()),
            words: ("regressions", "the extra cores"),
        };
        let mut notes = vec![format!(
            "Regressions from {period}. cost is the increase in all instances. before and after are shares of the service, \
             with callees."
        )];
        notes.extend(checks(&report));
        notes.extend(report.traffic_lines().iter().take(MAX_LISTED_SERVICES).map(|line| arguments.shown(line)));
        notes.extend(report.other_measures().map(|others| arguments.shown(&others)));
        let Some(first) = report.regressions.first() else {
            notes.insert(0, format!("{}.", arguments.shown(&report.all_clear())));
            notes.push(LIMITS_OF_SEARCH.to_owned());
            let next = arguments.only(&["service", "labels"]).with_period(period);
            let tool = if next.get("service").is_some() { Tool::Compare } else { Tool::Services };
            let link = self.links.to("", period_parameters(period));
            return Ok(Page { notes, tables: Vec::new(), next: (tool, next), link });
        };
        // The link only adds to the answer, so a failure leaves it out.
        let commits = self.caller.commits(&first.baseline, &first.comparison).await.ok().flatten();
        notes.extend(commits.map(|commits| format!("Commits of the first: {}", commits.url)));
        notes.extend(first.cause_and_line().map(|cause| format!("Cause of the first: {}", arguments.shown(&cause))));
        notes.extend(
            first.changed.iter().map(|changed| format!("Changed with the first: {}", arguments.shown(changed))),
        );
        let traffic = first.traffic.iter().map(|line| arguments.shown(&line.words(str::to_owned)));
        notes.extend(traffic.map(|line| format!("Traffic of the first: {line}")));
        notes.extend(first.parts.iter().map(|parts| format!("Parts of the first: {}", arguments.shown(parts))));
        notes.extend(first.notice_reason.iter().map(|reason| format!("The first is only a notice, because {reason}.")));
        notes.extend(first.remedy.iter().map(|remedy| format!("Advice for the first: {remedy}")));
        if first.function != ALL_FUNCTIONS {
            notes.push(format!("Lines of the first: {} {}", Tool::Lines.name(), own_lines(first)?.json()));
        }
        let query = first.link.split_once('?').map_or("", |(_, query)| query);
        let parameters = form_urlencoded::parse(query.as_bytes()).into_owned().filter(|(name, _)| name != "tenant");
        let link = self.links.to("regression", parameters.collect());
        Ok(Page { notes, tables: vec![table], next: (Tool::Compare, comparison(first)?), link })
    }
}

/// Says for which services the absence of a regression means nothing.
fn checks(report: &RegressionReport) -> Vec<String> {
    if report.services.is_empty() {
        return vec!["Nothing was examined: there are no profiles of CPU, memory or waiting.".to_owned()];
    }
    let statuses = [
        (CheckStatus::Examined, "Examined"),
        (CheckStatus::Insufficient, "Too little data to judge"),
        (CheckStatus::Partial, "Partly unreadable or refused"),
        (CheckStatus::Skipped, "Skipped"),
    ];
    let note = |(status, title): (CheckStatus, &str)| {
        let checks: Vec<_> = report.services.iter().filter(|check| check.status == status).collect();
        let first = checks.first()?;
        let reason = match status {
            CheckStatus::Examined => checks.iter().find_map(|it| it.reason.as_ref()).map(|limit| format!("; {limit}")),
            _ => first.reason.as_ref().map(|reason| format!("; the first because {reason}")),
        };
        let subjects: Vec<_> =
            checks.iter().map(|c| format!("{}:{}", c.program_name(), sample_type(&c.profile_type))).collect();
        let subjects = names::list(subjects.iter().map(String::as_str), MAX_LISTED_SERVICES);
        Some(format!("{title}: {subjects}{}.", reason.unwrap_or_default()))
    };
    statuses.into_iter().filter_map(note).collect()
}

fn sample_type(id: &str) -> String {
    ProfileType::parse(id).map_or_else(|_| id.to_owned(), |parsed| parsed.sample_type)
}

fn cells(regression: &Regression, arguments: &Arguments) -> Vec<String> {
    let growth = regression.growth_per_hour.map(|growth| format!(" ({}/h)", regression.increase(growth)));
    let share = |estimate: &ShareEstimate| format!("{}±{:.1}", percentage(estimate.share), estimate.error * 100.0);
    let [before, after] =
        regression.waiting_cells().unwrap_or_else(|| [&regression.before, &regression.after].map(share));
    vec![
        regression.state_word().to_owned(),
        regression.increase(regression.cost) + &growth.unwrap_or_default(),
        before,
        after,
        format!("{}/{}", regression.instances.affected, regression.instances.total),
        rfc3339(regression.since_ms),
        names::word(&sample_type(&regression.profile_type)),
        names::word(&regression.program_name()),
        names::list(regression.version_cell(), 1),
        names::list(regression.size.as_ref().map(|size| &*size.text), 1),
        arguments.shown(&regression.function_label()) + &arguments.shown(&regression.details()),
    ]
}

/// Returns the arguments of `lines` for the own code of a regression: its function, or the calls of that.
fn own_lines(regression: &Regression) -> Result<Arguments, Fault> {
    let after = comparison(regression)?.only(&["service", "profile_type", "labels", "from", "until"]);
    Ok(match regression.caller_label() {
        Some(caller) => {
            after.with("function", names::argument(&caller)).with("stacks_with", without_position(&regression.function))
        }
        None => after.with("function", names::argument(&regression.function_label())),
    })
}

/// Returns the arguments of `compare` for the two sides of a regression.
fn comparison(regression: &Regression) -> Result<Arguments, Fault> {
    let labels = |side: &QueryWindow| {
        let mut selector = QueryText::parse(&side.query)?.selector;
        selector.matchers.retain(|matcher| matcher.name != SERVICE_NAME);
        Ok::<_, Fault>(selector.to_string())
    };
    let before = &regression.baseline;
    let after = &regression.comparison;
    let arguments = Arguments::default()
        .with("service", regression.service.as_str())
        .with("profile_type", regression.profile_type.as_str())
        .with("labels", labels(after)?)
        .with("baseline_labels", labels(before)?)
        .with("baseline_from", rfc3339(before.from_ms))
        .with("baseline_until", rfc3339(before.until_ms));
    Ok(arguments.with_period(MillisRange { from_ms: after.from_ms, until_ms: after.until_ms }))
}

#[cfg(test)]
mod tests {
    use flamestore_report::regressions::ServiceCheck;

    use super::*;

    #[test]
    fn the_workloads_of_a_service_are_told_apart() {
        let check = |workload: &str, status| ServiceCheck {
            traffic: None,
            cost: None,
            sufficiency: None,
            deploy_age_ms: None,
            service: "shop/cart".into(),
            container: None,
            deployment: Default::default(),
            workload: Some(workload.into()),
            profile_type: "process_cpu:cpu:nanoseconds:cpu:nanoseconds".into(),
            status,
            reason: None,
        };
        assert!(checks(&RegressionReport::default())[0].starts_with("Nothing was examined"));
        let services = vec![check("cart", CheckStatus::Examined), check("job", CheckStatus::Insufficient)];
        assert_eq!(
            checks(&RegressionReport { services, ..RegressionReport::default() }),
            ["Examined: shop/cart:cpu.", r#"Too little data to judge: "shop/cart (job):cpu"."#]
        );
    }
}
