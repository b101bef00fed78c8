//! Resolves the names in a selector that people take for labels: the ids of spans and traces, and `profile_type`.
//!
//! A sender can also have a real label with such a name. If that matches, it has precedence.

use std::collections::HashMap;
use std::slice;

use flamestore_contract::{Query, whole};
use flamestore_model::labels::names::{IDS, PROFILE_ID, SERVICE_NAME, SPAN_ID, TRACE_ID, TYPE_IN_QUERY};
use flamestore_model::{
    Fault, LabelQuery, LabelsWanted, MatchOp, Matcher, ProfileId, QueryText, Select, TenantId, value_of,
};
use futures::lock::Mutex;

use crate::limits::TenantLimits;
use crate::session::Session;

/// The result of looking for a real label, by tenant and condition. The first read of a request decides for all of them.
pub(crate) type RealLabels = Mutex<HashMap<(TenantId, String), RealLabel>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RealLabel {
    Matches,
    /// There are series, and none has the label.
    Absent,
    /// It has other values, or there are no series.
    Possible,
}

/// A condition that holds without a label, such as the "all" of a dashboard, stays one on a label.
pub fn is_pseudo_label(matcher: &Matcher) -> bool {
    (IDS.contains(&&*matcher.name) || matcher.name == TYPE_IN_QUERY) && !matcher.matches_value("")
}

impl Session {
    pub async fn resolve_pseudo_labels(&self, tenant: &TenantLimits, select: &mut Select) -> Result<(), Fault> {
        let conditions: Vec<Matcher> = select.selector.matchers.extract_if(.., |it| is_pseudo_label(it)).collect();
        let mut labels = Vec::new();
        for matcher in conditions {
            let real = Box::pin(self.real_label(tenant, select, &matcher)).await?;
            if real != RealLabel::Matches && apply(&matcher, select).is_some() {
                continue;
            }
            // Another tenant of the query may have the label.
            if real == RealLabel::Absent && self.limits.tenants.len() == 1 {
                return Err(unsupported(&matcher));
            }
            labels.push(matcher);
        }
        select.selector.matchers.append(&mut labels);
        Ok(())
    }

    async fn real_label(&self, tenant: &TenantLimits, others: &Select, matcher: &Matcher) -> Result<RealLabel, Fault> {
        let mut known = self.real_labels.lock().await;
        let key = (tenant.id.clone(), matcher.to_string());
        if let Some(real) = known.get(&key) {
            return Ok(*real);
        }
        let select = Select { selector: others.selector.clone(), ..Select::everything(others.range) };
        let wanted = LabelsWanted::Of(vec![matcher.name.clone(), SERVICE_NAME.to_owned()]);
        let query = Query::Labels(LabelQuery { select, wanted });
        let mut parts = self.parts_of(tenant, slice::from_ref(&query));
        let sets = whole(&query, &mut parts, self.max_bytes).await?.labels()?.value;
        let values: Vec<&str> = sets.iter().filter_map(|set| value_of(set, &matcher.name)).collect();
        let real = if values.iter().any(|value| matcher.matches_value(value)) {
            RealLabel::Matches
        } else if values.is_empty() && !sets.is_empty() {
            RealLabel::Absent
        } else {
            RealLabel::Possible
        };
        known.insert(key, real);
        Ok(real)
    }
}

/// Narrows a selection by a condition. Returns `None` if it names no ids or type.
fn apply(matcher: &Matcher, select: &mut Select) -> Option<()> {
    let values: Vec<&str> = match matcher.op {
        MatchOp::Equal => vec![&matcher.value],
        // Grafana writes a variable with several values as `(a|b)`.
        MatchOp::Regex => matcher.value.trim_start_matches('(').trim_end_matches(')').split('|').collect(),
        MatchOp::NotEqual | MatchOp::NotRegex => return None,
    };
    let span = |text: &str| hex(text, 16).map(|id| id as u64);
    match (&*matcher.name, &values[..]) {
        (TYPE_IN_QUERY, [name]) => {
            select.selector.matchers.extend(QueryText::selector_of(&format!("{name}{{}}")).ok()?.matchers);
            Some(())
        }
        (SPAN_ID, _) => narrow(select, |it| &mut it.span_ids, &values, span),
        (TRACE_ID, _) => narrow(select, |it| &mut it.trace_ids, &values, |text| hex(text, 32)),
        // This is also the old name of `span_id`.
        (PROFILE_ID, _) => narrow(select, |it| &mut it.span_ids, &values, span)
            .or_else(|| narrow(select, |it| &mut it.profile_ids, &values, ProfileId::parse)),
        _ => None,
    }
}

fn narrow<T: PartialEq>(
    select: &mut Select,
    ids_of: fn(&mut Select) -> &mut Vec<T>,
    texts: &[&str],
    parse: impl Fn(&str) -> Option<T>,
) -> Option<()> {
    let mut named: Vec<T> = texts.iter().map(|text| parse(text)).collect::<Option<_>>()?;
    let ids = ids_of(select);
    named.retain(|id| ids.is_empty() || ids.contains(id));
    if named.is_empty() {
        // An empty list would be no condition. Every series has a service.
        select.selector.matchers.push(Matcher::equal(SERVICE_NAME, ""));
    } else {
        *ids = named;
    }
    Some(())
}

/// Some tracing systems drop leading zeros. The id 0 means none.
fn hex(text: &str, max_digits: usize) -> Option<u128> {
    let is_hex = text.len() <= max_digits && text.bytes().all(|c| c.is_ascii_hexdigit());
    u128::from_str_radix(text, 16).ok().filter(|id| is_hex && *id != 0)
}

fn unsupported(matcher: &Matcher) -> Fault {
    let name = &matcher.name;
    Fault::invalid(match &**name {
        TYPE_IN_QUERY => format!("{matcher}: no profile has this label: write {name}=\"cpu\", or use __profile_type__"),
        _ => {
            format!(
                "{matcher}: {name} is no label, and takes only hexadecimal ids: write {name}=\"ID\" or {name}=~\"ID|ID\""
            )
        }
    })
}
