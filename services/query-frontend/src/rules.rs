//! `settings.v1.RecordingRulesService`: stores and lists rules that convert profiles to metrics. Rules from the
//! configuration (`limits.recording_rules`) are listed too, but are read-only.

use std::sync::Arc;

use flamestore_clock::{Clock, Rng};
use flamestore_findings::rules::{rules_document, with_provisioned};
use flamestore_limits::recording_rule::{
    ExternalLabel, FunctionFilter, MetricType, RecordingRule, StacktraceFilter, id_of, is_id,
};
use flamestore_limits::{Limits, Overrides};
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks};
use flamestore_proto::settings::v1 as wire;
use flamestore_proto::settings::v1::recording_rules_service_server::RecordingRulesService;
use flamestore_proto::types::v1::LabelPair;
use flamestore_rpc::to_status;
use tonic::{Request, Response, Status};

use crate::settings::{tenant_of, write_limit};

/// The service for the rules of all tenants. Cheap to clone.
#[derive(Clone)]
pub struct RulesRpc(Arc<Store>);

/// Dependencies of the rules service.
pub struct RuleParts {
    pub bucket: Bucket,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
}

struct Store {
    parts: RuleParts,
    locks: EditLocks,
}

impl RulesRpc {
    pub fn new(parts: RuleParts) -> Self {
        RulesRpc(Arc::new(Store { parts, locks: EditLocks::default() }))
    }
}

fn not_found(id: &str) -> Fault {
    Fault::new(Kind::NotFound, format!("there is no recording rule {id}"))
}

fn read_only(id: &str) -> Fault {
    Fault::invalid(format!("the recording rule {id} comes from limits.recording_rules: change it there"))
}

impl Store {
    fn document<'a>(&'a self, tenant: &'a TenantId) -> Document<'a> {
        rules_document(&self.parts.bucket, &self.locks, tenant)
    }

    async fn list(&self, tenant: &TenantId) -> Result<Vec<(RecordingRule, bool)>, Fault> {
        Ok(with_provisioned(self.document(tenant).read().await?, &self.parts.overrides.of(tenant)))
    }

    async fn get(&self, tenant: &TenantId, id: &str) -> Result<(RecordingRule, bool), Fault> {
        check_id(id)?;
        let all = self.list(tenant).await?;
        all.into_iter().find(|(rule, _)| rule.id == id).ok_or_else(|| not_found(id))
    }

    async fn upsert(&self, tenant: &TenantId, rule: RecordingRule) -> Result<RecordingRule, Fault> {
        rule.check().map_err(|wrong| Fault::invalid(format!("invalid request: {wrong}")))?;
        let size = serde_json::to_vec(&rule).map_or(usize::MAX, |json| json.len());
        let limits = self.parts.overrides.of(tenant);
        let max_bytes = limits.max_recording_rule_size_bytes;
        if max_bytes > 0 && size as u64 > max_bytes {
            let advice = "shorten it, or raise limits.max_recording_rule_size_bytes";
            return Err(Fault::new(Kind::TooLarge, format!("the rule has {size} bytes; limit {max_bytes}: {advice}")));
        }
        if limits.recording_rules.iter().any(|p| p.id == rule.id) {
            return Err(read_only(&rule.id));
        }
        let change = |all: &mut Vec<RecordingRule>| self.insert_or_replace(all, rule.clone(), &limits);
        self.document(tenant).edit_within(write_limit(&limits, &*self.parts.clock), change).await
    }

    /// Adds a rule, or replaces its previous version.
    fn insert_or_replace(
        &self,
        all: &mut Vec<RecordingRule>,
        mut rule: RecordingRule,
        limits: &Limits,
    ) -> Result<RecordingRule, Fault> {
        if rule.id.is_empty() {
            let taken = |id: &String| all.iter().chain(limits.recording_rules.iter()).any(|known| known.id == *id);
            // Ids are short, so a collision is possible.
            rule.id = loop {
                let id = id_of(self.parts.rng.next_u128());
                if !taken(&id) {
                    break id;
                }
            };
        }
        let known = all.iter_mut().find(|known| known.id == rule.id);
        if rule.generation != known.as_ref().map_or(0, |known| known.generation) {
            return Err(Fault::new(
                Kind::Conflict,
                format!("conflicting update of the recording rule {}: read it again before you write", rule.id),
            ));
        }
        rule.generation = rule.generation.saturating_add(1);
        match known {
            Some(known) => *known = rule.clone(),
            None => {
                let limit = limits.max_recording_rules;
                if limit > 0 && all.len() as u64 >= limit {
                    return Err(Fault::over(
                        FaultId::TooManyRules,
                        format_args!("there are {} recording rules", all.len()),
                        limit,
                    ));
                }
                all.push(rule.clone());
            }
        }
        Ok(rule)
    }

    async fn delete(&self, tenant: &TenantId, id: &str) -> Result<(), Fault> {
        check_id(id)?;
        if self.parts.overrides.of(tenant).recording_rules.iter().any(|p| p.id == id) {
            return Err(read_only(id));
        }
        let change = |all: &mut Vec<RecordingRule>| {
            let before = all.len();
            all.retain(|rule| rule.id != id);
            if all.len() == before { Err(not_found(id)) } else { Ok(()) }
        };
        self.document(tenant).edit(change).await
    }
}

fn check_id(id: &str) -> Result<(), Fault> {
    match id {
        "" => Err(Fault::invalid("id is required: the id of a recording rule")),
        id if is_id(id) => Ok(()),
        id => Err(Fault::invalid(format!("invalid id {id:?}: it must consist of letters and not be too long"))),
    }
}

fn of_wire(r: wire::UpsertRecordingRuleRequest) -> RecordingRule {
    let label = |l: LabelPair| ExternalLabel { name: l.name, value: l.value };
    let function = |f: wire::StacktraceFilterFunctionName| {
        let MetricType::Total = match f.metric_type() {
            wire::MetricType::Total => MetricType::Total,
        };
        FunctionFilter { function_name: f.function_name, metric_type: MetricType::Total }
    };
    RecordingRule {
        id: r.id,
        metric_name: r.metric_name,
        matchers: r.matchers,
        group_by: r.group_by,
        external_labels: r.external_labels.into_iter().map(label).collect(),
        generation: r.generation,
        stacktrace_filter: r
            .stacktrace_filter
            .map(|f| StacktraceFilter { function_name: f.function_name.map(function) }),
    }
}

fn to_wire((rule, provisioned): (RecordingRule, bool)) -> wire::RecordingRule {
    let profile_type = rule.profile_type().unwrap_or_default();
    let function = |f: FunctionFilter| wire::StacktraceFilterFunctionName {
        function_name: f.function_name,
        metric_type: match f.metric_type {
            MetricType::Total => wire::MetricType::Total.into(),
        },
    };
    wire::RecordingRule {
        id: rule.id,
        metric_name: rule.metric_name,
        profile_type,
        matchers: rule.matchers,
        group_by: rule.group_by,
        external_labels: rule.external_labels.into_iter().map(|l| LabelPair { name: l.name, value: l.value }).collect(),
        generation: rule.generation,
        stacktrace_filter: rule
            .stacktrace_filter
            .map(|f| wire::StacktraceFilter { function_name: f.function_name.map(function) }),
        provisioned,
    }
}

type Answer<T> = Result<Response<T>, Status>;

#[tonic::async_trait]
impl RecordingRulesService for RulesRpc {
    async fn get_recording_rule(
        &self,
        request: Request<wire::GetRecordingRuleRequest>,
    ) -> Answer<wire::GetRecordingRuleResponse> {
        let answer = async { self.0.get(&tenant_of(&request)?, &request.get_ref().id).await };
        let rule = Some(to_wire(answer.await.map_err(to_status)?));
        Ok(Response::new(wire::GetRecordingRuleResponse { rule }))
    }

    async fn list_recording_rules(
        &self,
        request: Request<wire::ListRecordingRulesRequest>,
    ) -> Answer<wire::ListRecordingRulesResponse> {
        let answer = async { self.0.list(&tenant_of(&request)?).await };
        let rules = answer.await.map_err(to_status)?.into_iter().map(to_wire).collect();
        Ok(Response::new(wire::ListRecordingRulesResponse { rules }))
    }

    async fn upsert_recording_rule(
        &self,
        request: Request<wire::UpsertRecordingRuleRequest>,
    ) -> Answer<wire::UpsertRecordingRuleResponse> {
        let answer = async { self.0.upsert(&tenant_of(&request)?, of_wire(request.into_inner())).await };
        let rule = Some(to_wire((answer.await.map_err(to_status)?, false)));
        Ok(Response::new(wire::UpsertRecordingRuleResponse { rule }))
    }

    async fn delete_recording_rule(
        &self,
        request: Request<wire::DeleteRecordingRuleRequest>,
    ) -> Answer<wire::DeleteRecordingRuleResponse> {
        let answer = async { self.0.delete(&tenant_of(&request)?, &request.get_ref().id).await };
        answer.await.map_err(to_status)?;
        Ok(Response::new(wire::DeleteRecordingRuleResponse {}))
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::{ManualClock, SeededRng};

    use super::*;

    fn service(bucket: &Bucket, max_rules: u64) -> RulesRpc {
        let limits = Limits { max_recording_rules: max_rules, ..Limits::default() };
        RulesRpc::new(RuleParts {
            bucket: bucket.clone(),
            overrides: Arc::new(Overrides::new(limits)),
            clock: ManualClock::at_nanos(0),
            rng: Arc::new(SeededRng::new(1)),
        })
    }

    fn rule(metric: &str) -> RecordingRule {
        RecordingRule {
            metric_name: format!("profiles_recorded_{metric}"),
            matchers: vec!["{__profile_type__=\"a:b:c:d:e\", service_name=\"x\"}".into()],
            ..RecordingRule::default()
        }
    }

    #[tokio::test]
    async fn rules_are_created_updated_and_deleted() {
        let bucket = Bucket::in_memory();
        let (tenant, other) = (TenantId::parse("a").unwrap(), TenantId::parse("b").unwrap());
        let made = service(&bucket, 25).0.upsert(&tenant, rule("x")).await.unwrap();
        assert!(is_id(&made.id) && made.generation == 1, "{made:?}");
        let store = service(&bucket, 25).0;
        assert_eq!(store.get(&tenant, &made.id).await.unwrap(), (made.clone(), false));
        let changed = RecordingRule { group_by: vec!["pod".into()], ..made.clone() };
        let changed = store.upsert(&tenant, changed).await.unwrap();
        assert_eq!(changed.generation, 2);
        assert_eq!(store.upsert(&tenant, made.clone()).await.unwrap_err().kind, Kind::Conflict);
        assert_eq!(store.list(&tenant).await.unwrap(), [(changed, false)]);
        assert!(store.list(&other).await.unwrap().is_empty());
        store.delete(&tenant, &made.id).await.unwrap();
        assert_eq!(store.delete(&tenant, &made.id).await.unwrap_err().kind, Kind::NotFound);
        assert_eq!(store.upsert(&tenant, made).await.unwrap_err().kind, Kind::Conflict);
    }

    #[tokio::test]
    async fn two_processes_can_change_the_rules_of_a_tenant() {
        let (bucket, tenant) = (Bucket::in_memory(), TenantId::parse("a").unwrap());
        let (one, other) = (service(&bucket, 25).0, service(&bucket, 25).0);
        let both = (0..8).map(|i| {
            let store = if i % 2 == 0 { &one } else { &other };
            store.upsert(&tenant, RecordingRule { id: format!("rule{}", (b'a' + i) as char), ..rule("x") })
        });
        let made = futures::future::join_all(both).await;
        assert!(made.iter().all(Result::is_ok), "{made:?}");
        assert_eq!(one.list(&tenant).await.unwrap().len(), 8);
    }

    #[tokio::test]
    async fn the_number_of_rules_is_limited() {
        let (bucket, tenant) = (Bucket::in_memory(), TenantId::parse("a").unwrap());
        let store = service(&bucket, 2).0;
        for metric in ["x", "y"] {
            store.upsert(&tenant, rule(metric)).await.unwrap();
        }
        let fault = store.upsert(&tenant, rule("z")).await.unwrap_err();
        assert_eq!(fault.kind, Kind::Limited);
        assert!(fault.message.contains("max_recording_rules"), "{fault}");
        assert!(store.upsert(&tenant, rule("no-metric")).await.unwrap_err().message.contains("invalid request"));
    }
}
