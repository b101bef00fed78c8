//! Handles `/api/v1/regressions/accept`.
//!
//! A request can mean findings that a search lists and the evaluation has not stored. So it repeats that search.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use flamestore_analysis::Caller;
use flamestore_analysis::regressions::{AnalyseRequest, Candidate, RegressionRequest};
use flamestore_model::frame::{Frame, function_of, selecting_name};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, Kind, Matcher, QueryText, Selector, TenantId, time_text};
use flamestore_objstore::document::WriteLimit;
use flamestore_report::current::AcceptanceReport;
use flamestore_report::regressions::{FindingAcceptance, Regression, RegressionState};
use flamestore_rpc::{AuditDetail, Requester, Tenants, plain_response, read_body};
use futures::stream::{self, StreamExt};
use serde::Deserialize;

use super::Watch;
use super::demo::{DEMO_LABEL, StoredDemo};
use super::evaluate::candidates;
use super::routes::rows;
use super::state::{Choice, Findings, Tracked};
use crate::search::{OUT_OF_TIME, concurrent_services, deadline, is_selected, within};

const MAX_BODY_BYTES: usize = 256 << 10;
const MAX_REASON_CHARS: usize = 500;
const MAX_AUTHOR_CHARS: usize = 100;

/// Selects the findings that have all given values.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct AcceptRequest {
    id: Option<String>,
    service: Option<String>,
    version: Option<String>,
    profile_type: Option<String>,
    function: Option<String>,
    #[serde(default)]
    undo: bool,
    reason: Option<String>,
    author: Option<String>,
    end: Option<String>,
    /// `query`, `from` and `until` are those of the search that has listed the findings.
    query: Option<String>,
    from: Option<String>,
    until: Option<String>,
    /// The parsed `query`.
    #[serde(skip)]
    selector: Selector,
}

impl Choice for AcceptRequest {
    /// A resolved finding still fails the gate of its version, so it can be chosen by that or by its id.
    fn selects(&self, finding: &Regression) -> bool {
        let wanted = [&self.id, &self.service, &self.profile_type];
        let found = [&finding.id, &finding.service, &finding.profile_type];
        let frame = Frame::at(&finding.function, finding.file.as_deref().unwrap_or_default());
        (finding.state != RegressionState::Resolved || self.id.is_some() || self.version.is_some())
            && is_selected(finding, &self.selector)
            && (self.version.is_none() || self.version == finding.version)
            && self.function.as_ref().is_none_or(|name| frame.is_selected_by(&function_of(&selecting_name(name))))
            && wanted.into_iter().zip(found).all(|(wanted, found)| wanted.as_ref().is_none_or(|value| value == found))
    }

    fn takes_incidents(&self) -> bool {
        self.function.is_none() && self.profile_type.is_none() && self.version.is_none()
    }
}

impl AcceptRequest {
    fn parse(json: &[u8]) -> Result<Self, Fault> {
        let expected = "the body must be a JSON object with id or service";
        let json = flamestore_codec::text::decode(json).map_err(|_| Fault::invalid(format!("{expected}, in UTF-8")))?;
        let mut parsed: Self = serde_json::from_str(&json).map_err(|e| Fault::invalid(format!("{expected}: {e}")))?;
        if parsed.id.is_none() && parsed.service.is_none() {
            return Err(Fault::invalid(expected));
        }
        if parsed.undo && (parsed.reason.is_some() || parsed.end.is_some()) {
            return Err(Fault::invalid("undo takes neither a reason nor an end"));
        }
        if let Some(query) = parsed.query.as_deref().filter(|text| !text.is_empty()) {
            parsed.selector = QueryText::selector_of(query)?;
        }
        Ok(parsed)
    }

    /// A stated author never replaces the credential, which anybody who has it could then hide.
    fn terms(&self, credential: Option<String>, now_ms: i64) -> Result<FindingAcceptance, Fault> {
        let author = match (credential, one_line("author", self.author.as_deref(), MAX_AUTHOR_CHARS)?) {
            (Some(credential), Some(stated)) if credential != stated => Some(format!("{credential} for {stated}")),
            (credential, stated) => credential.or(stated),
        };
        let reason = one_line("reason", self.reason.as_deref(), MAX_REASON_CHARS)?;
        let end_ms = self.end.as_deref().map(|text| parse_end(text, now_ms)).transpose()?;
        Ok(FindingAcceptance { author, reason, end_ms })
    }

    fn search(&self, now_ms: i64) -> Result<RegressionRequest, Fault> {
        let from_ms = parse_time("from", self.from.as_deref().unwrap_or("now-1h"), now_ms)?;
        let until_ms = parse_time("until", self.until.as_deref().unwrap_or("now"), now_ms)?;
        if from_ms > until_ms {
            return Err(Fault::invalid("from is after until"));
        }
        let selector = self.selector.clone();
        Ok(RegressionRequest { selector, from_ms: from_ms.max(1), until_ms: until_ms.max(1) })
    }

    /// Returns the service of the findings, unless only a search can tell it.
    fn service_in<'a>(&'a self, stored: &'a Findings) -> Option<&'a String> {
        let known = stored.tracked.iter().find(|one| Some(&one.regression.id) == self.id.as_ref());
        self.service.as_ref().or(known.map(|one| &one.regression.service))
    }
}

/// Returns the trimmed text, or `None` if it is empty.
fn one_line(field: &str, text: Option<&str>, max_chars: usize) -> Result<Option<String>, Fault> {
    let Some(text) = text.map(str::trim).filter(|text| !text.is_empty()) else { return Ok(None) };
    if text.chars().count() > max_chars || text.contains(char::is_control) {
        return Err(Fault::invalid(format!("{field} must be one line of at most {max_chars} characters")));
    }
    Ok(Some(text.to_owned()))
}

fn parse_time(field: &str, text: &str, now_ms: i64) -> Result<i64, Fault> {
    Ok(time_text::parse_parameter(field, text, now_ms * MILLISECOND_NANOS)? / MILLISECOND_NANOS)
}

/// A duration counts from now into the future, although as a time it would mean the past.
fn parse_end(text: &str, now_ms: i64) -> Result<i64, Fault> {
    let end_ms = match time_text::parse_duration_without_months(text) {
        Some(duration) => Some(now_ms.saturating_add(duration.as_millis() as i64)),
        None => parse_time("end", text, now_ms).ok(),
    };
    end_ms
        .filter(|end_ms| *end_ms > now_ms)
        .ok_or_else(|| Fault::invalid("end must be a duration such as 7d, or a future time such as 2030-02-28"))
}

/// The results of a search, and its first failure.
#[derive(Default)]
struct Listed {
    candidates: Vec<Candidate>,
    failure: Option<Fault>,
}

impl Watch {
    async fn search(&self, tenant: &TenantId, request: RegressionRequest) -> Listed {
        let deadline = deadline(&self.context);
        let caller = Caller::new(self.queriers.clone(), std::slice::from_ref(tenant));
        // The demo has stored all its findings in its own document.
        let mut without_demo = request.clone();
        without_demo.selector.matchers.push(Matcher::equal(DEMO_LABEL, ""));
        let subjects = match caller.subjects(&without_demo).await {
            Ok((subjects, _)) => subjects,
            Err(fault) => return Listed { candidates: Vec::new(), failure: Some(fault) },
        };
        let mut analyses = Vec::new();
        for subject in subjects {
            let RegressionRequest { selector, from_ms, until_ms } = request.clone();
            let analyse = AnalyseRequest { subject, selector, from_ms, until_ms, with_notices: true };
            analyses.push(within(deadline, candidates(&self.context, &caller, analyse)));
        }
        let mut results = stream::iter(analyses).buffered(concurrent_services(&caller));
        let mut listed = Listed::default();
        while let Some(result) = results.next().await {
            match result.unwrap_or_else(|| Err(Fault::unavailable(OUT_OF_TIME))) {
                Ok(found) => listed.candidates.extend(found),
                Err(fault) => listed.failure = listed.failure.or(Some(fault)),
            }
        }
        listed
    }

    /// Stored findings are accepted even if the search fails, so that an alert can be ended during an outage.
    async fn accept(
        &self,
        tenant: &TenantId,
        request: &AcceptRequest,
        credential: Option<String>,
    ) -> Result<Vec<Tracked>, Fault> {
        let now_ms = self.context.clock.now_millis();
        let terms = request.terms(credential, now_ms)?;
        let mut search = request.search(now_ms)?;
        let mut listed = Listed::default();
        if !request.undo {
            let stored = super::routes::stored(&self.context, tenant).await?;
            search.selector.matchers.extend(request.service_in(&stored).map(|name| Matcher::equal(SERVICE_NAME, name)));
            listed = self.search(tenant, search).await;
        }
        let change = |findings: &mut Findings, listed: &[Candidate]| match request.undo {
            true => Ok(findings.undo_acceptances(request, now_ms)),
            false => findings.accept(request, listed, &terms, now_ms),
        };
        let bytes_per_hour = self.context.overrides.of(tenant).max_settings_bytes_per_hour;
        let limit = WriteLimit { bytes_per_hour, now_ms };
        let mut chosen = self.document(tenant).edit_within(limit, |all| change(all, &listed.candidates)).await?;
        let change_demo = |demo: &mut StoredDemo| demo.findings_mut().map_or(Ok(Vec::new()), |all| change(all, &[]));
        chosen.extend(self.demo_document(tenant).edit_within(limit, change_demo).await?);
        if chosen.is_empty() {
            let message = "no finding matches: for one of an earlier time, give the range in which it is listed";
            return Err(listed.failure.unwrap_or_else(|| Fault::new(Kind::NotFound, message)));
        }
        Ok(chosen)
    }
}

pub(super) async fn accept(
    State(watch): State<Arc<Watch>>,
    tenants: Tenants,
    requester: Requester,
    request: Request,
) -> Response {
    let (parts, body) = request.into_parts();
    let answer = async {
        let tenant = tenants.single()?;
        let request = AcceptRequest::parse(&read_body(&parts, body, MAX_BODY_BYTES).await?)?;
        let chosen = watch.accept(tenant, &request, requester.name()).await?;
        Ok::<_, Fault>((request.undo, chosen))
    };
    match answer.await {
        Ok((undo, chosen)) => {
            let ids: Vec<&str> = chosen.iter().map(|tracked| tracked.regression.id.as_str()).collect();
            let detail = AuditDetail(format!("{} {}", if undo { "reopened" } else { "accepted" }, ids.join(",")));
            (Extension(detail), Json(AcceptanceReport { regressions: rows(&chosen) })).into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2027-01-01 00:00 UTC.
    const NOW_MS: i64 = 1_798_761_600_000;
    const DAY_MS: i64 = 86_400_000;

    #[test]
    fn an_end_is_a_duration_or_a_future_time() {
        let days = |text| parse_end(text, NOW_MS).ok().map(|end_ms| (end_ms - NOW_MS) / DAY_MS);
        assert_eq!(["7d", "2027-01-03", "now+1d", "tomorrow"].map(days), [Some(7), Some(2), Some(1), Some(1)]);
        assert_eq!(["0s", "2026-12-31", "now-1h", "1M", "90", "soon", ""].map(days), [None; 7]);
    }

    #[test]
    fn a_stated_author_does_not_hide_the_credential() {
        let author = |credential: Option<&str>, stated: Option<&str>| {
            let request = AcceptRequest { author: stated.map(str::to_owned), ..AcceptRequest::default() };
            request.terms(credential.map(str::to_owned), NOW_MS).unwrap().author
        };
        assert_eq!(author(Some("ci"), Some("alice")).as_deref(), Some("ci for alice"));
        assert_eq!(author(Some("ci"), Some(" ")).as_deref(), Some("ci"));
        assert_eq!(author(None, Some("alice")).as_deref(), Some("alice"));
        assert_eq!(author(None, None), None);
    }

    #[test]
    fn a_reason_is_one_bounded_line() {
        let is_valid = |text: &str| one_line("reason", Some(text), MAX_REASON_CHARS).is_ok();
        assert!(is_valid(&"ä".repeat(500)) && is_valid("<b>\"TLS\"</b> & {{ .x }}"));
        assert!(!is_valid(&"a".repeat(501)) && !is_valid("a\nb") && !is_valid("\u{1b}[2J"));
    }
}
