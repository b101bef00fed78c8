//! Turns a result of the detection into a regression of the API, with its id and its sentence.

use flamestore_compare::Sides;
use flamestore_detect::{Allocator, Evidence, Finding, HistoryScope};
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions};
use flamestore_model::Fault;
use flamestore_model::frame::RuntimeWork;
use flamestore_model::measure::Gauge;
use flamestore_report::regressions::{
    CORES, MeasuredChange, QueryWindow, Regression, RegressionState, RuntimeEffect, Waiting,
};
use flamestore_report::wording::{cost_unit, group, id};
use flamestore_verdict::regressions::details;
use flamestore_verdict::regressions::owner::Owner;

use super::history::StoredHistory;
use crate::confined::{Confined, Grown, confine, unless_refused};

impl StoredHistory<'_> {
    /// `all` are the results of the same detection. Returns the finding in the form in which it is stored, and its description.
    pub(super) async fn describe(&self, found: &Finding, all: &[Finding]) -> Result<(Finding, Regression), Fault> {
        let mut regression = self.describe_with_labels(found, all).await?;
        let take_file = |label: &mut String| self.function_labels.take_file(label);
        regression.file = take_file(&mut regression.function);
        regression.caller_file = regression.caller.as_mut().and_then(take_file);
        if let Some(call) = &mut regression.call {
            take_file(call);
        }
        regression.id = id(&regression);
        let mut stored = found.clone();
        stored.file = take_file(&mut stored.function);
        stored.call_file = stored.call.as_mut().and_then(take_file);
        Ok((stored, regression))
    }

    async fn describe_with_labels(&self, found: &Finding, all: &[Finding]) -> Result<Regression, Fault> {
        let service = &self.subject.service;
        let profile_type = &self.subject.profile_type;
        let window = |scope: &HistoryScope| QueryWindow {
            query: self.query_of(scope),
            from_ms: scope.from_ms,
            until_ms: scope.until_ms,
        };
        let named = |version: &Option<String>| version.clone().filter(|version| !version.is_empty());
        let (scale, cost_unit) = cost_unit(Gauge::of_type(profile_type));
        let mut regression = Regression {
            kind: found.kind(),
            is_notice: found.is_notice(),
            notice_reason: found.notice_reason.clone(),
            service: service.clone(),
            container: self.subject.container_name(),
            workload: self.subject.workload_name(),
            deployment: self.deployment.clone(),
            alert_labels: self.alert_labels(found),
            profile_type: profile_type.to_string(),
            function: found.function.clone(),
            caller: found.caller.clone(),
            runtime_work: found.work(),
            effects: found
                .effects
                .iter()
                .map(|effect| RuntimeEffect { cost: effect.cost * scale, ..*effect })
                .collect(),
            version: named(&found.version),
            previous_version: named(&found.previous_version),
            is_restart: found.is_restart,
            version_label: self.version_label.clone(),
            since_ms: found.since_ms,
            ended_ms: found.ended_ms,
            state: if found.ended_ms.is_some() { RegressionState::Resolved } else { RegressionState::Open },
            before: found.shares.before,
            after: found.shares.after,
            cost: found.cost * scale,
            cost_unit: cost_unit.to_owned(),
            growth_per_hour: found.leak().map(|leak| leak.growth_per_hour * scale),
            instances: found.instances,
            instance_names: found.leak().map_or(Vec::new(), |leak| leak.instance_names.clone()),
            call: found.call.clone(),
            measured: unless_refused("size", self.measured(found).await)?.filter(|measured| measured.rest.is_finite()),
            requests: found.requests.clone(),
            has_grown_as_whole: found.has_grown_as_whole,
            is_gradual: found.evidence == Evidence::Creep,
            waiting: found.waiting().map(|it| Waiting { before: it.before * scale, after: it.after * scale }),
            baseline: window(&found.scopes.before),
            comparison: window(&found.scopes.after),
            ..Regression::default()
        };
        if found.work() == Some(RuntimeWork::GarbageCollection)
            && let Some(allocator) = self.allocator(found).await?
            && details::names_allocator(found, &allocator, all)
        {
            let Allocator { function, caller, change } = allocator;
            regression = Regression { function, caller, call: None, allocations: Some(change), ..regression };
        }
        if details::may_be_confined(found) {
            self.confine(found, &mut regression).await?;
        }
        if regression.instance_names.is_empty() {
            regression.instance_names = unless_refused("instances", self.canary_instances(found).await)?;
        }
        let mut remedy = None;
        if cost_unit == CORES && details::has_function(found) {
            remedy = unless_refused("remedy", self.remedy(found).await)?;
        }
        if details::has_owner(found) {
            if !found.passes_work_on() {
                let scopes = [&found.scopes.before, &found.scopes.after];
                regression.source = self.source(scopes, &found.function, found.place(), found.old_part()).await?;
            }
            Owner { library: regression.library, is_inferred: regression.is_own_code_inferred } =
                unless_refused("library", self.owner(found).await)?;
        }
        regression.set_changes(Box::pin(self.changes(found)).await?);
        let remedies = regression.remedy_of_changes().into_iter().chain(remedy.iter().map(|it| it.text.to_owned()));
        regression.remedy = remedies.reduce(|first, second| format!("{first} {second}"));
        regression.group = group(&regression);
        regression.put_into_words(found.change, remedy.map(|remedy| remedy.title));
        Ok(regression)
    }

    /// Returns the size of a finding. That of short runs is the change of their amounts.
    async fn measured(&self, found: &Finding) -> Result<Option<MeasuredChange>, Fault> {
        let Some(of_rates) = found.measured else { return Ok(None) };
        let before = self.amount_of_short_run(&found.scopes.before).await?;
        let after = if before.is_some() { self.amount_of_short_run(&found.scopes.after).await? } else { None };
        Ok(Some(before.zip(after).map_or(of_rates, |(before, after)| of_rates.with_change(after / before - 1.0))))
    }

    /// Returns the mean amount of the instances of a scope, if each is a short run.
    async fn amount_of_short_run(&self, scope: &HistoryScope) -> Result<Option<f64>, Fault> {
        let options =
            QuantityOptions { group_by: Vec::from_iter(self.instance_label.clone()), ..QuantityOptions::default() };
        let Quantities { total, groups, .. } = self.quantities(scope, options).await?;
        let runs = if self.instance_label.is_some() { groups } else { vec![total] };
        Ok(details::amount_of_short_runs(&runs))
    }

    /// Adds the endpoint, the instances and the label value that have a change.
    async fn confine(&self, found: &Finding, regression: &mut Regression) -> Result<(), Fault> {
        let (Some(before), Some(after)) = (self.readable(&found.scopes.before), self.readable(&found.scopes.after))
        else {
            return Ok(());
        };
        let grown = Grown {
            function: &found.function,
            wanted: Sides { before: &self.wanted(&found.scopes.before), after: &self.wanted(&found.scopes.after) },
            ranges: Sides { before, after },
            old_part: found.old_part(),
            other_labels: &self.other_labels,
            has_endpoints: self.has_endpoints,
            instance_label: if details::may_spare_instances(found) { self.instance_label.as_deref() } else { None },
            instances: Sides { before: None, after: None },
        };
        Confined { endpoint: regression.endpoint, instances: regression.instance_names, label: regression.label } =
            confine(self.session, &grown).await?;
        if !regression.instance_names.is_empty() {
            regression.instances.affected = found.instances.total.min(regression.instance_names.len() as u32);
        }
        Ok(())
    }
}
