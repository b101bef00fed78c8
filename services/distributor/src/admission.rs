//! Applies the rate limit and the quota of a tenant to the profiles of a push.

use std::sync::Arc;

use flamestore_ingest::{annotations, check_total};
use flamestore_limits::quota::{reached, refusal};
use flamestore_limits::{Limits, QuotaGate, UsageGroup};
use flamestore_model::{Annotation, Fault, TenantId};

use crate::DistributorParts;
use crate::rates::Rates;

/// The rate limits and quotas of all tenants.
pub(crate) struct Gates {
    pub(crate) rate: Arc<Rates>,
    quota: QuotaGate,
}

impl Gates {
    pub(crate) fn new(parts: &DistributorParts) -> Self {
        Gates { rate: Arc::new(Rates::new(parts)), quota: QuotaGate::new(parts.clock.clone()) }
    }
}

/// Decides about the profiles of one push.
pub(crate) struct Admission<'a> {
    gates: &'a Gates,
    tenant: &'a TenantId,
    limits: &'a Limits,
    /// Whether the push is accepted as a sample although its quota is used up. Decided once for all of its profiles.
    passes_quota: Option<bool>,
    /// Whether the rate limiter has admitted the push. This is decided with the first profile.
    admitted: bool,
    /// Total inflated size of the profiles so far.
    bytes: usize,
    /// Set if a rate or size limit refused a profile. All further profiles of the push get the same fault.
    refused: Option<Fault>,
}

impl<'a> Admission<'a> {
    pub(crate) fn new(gates: &'a Gates, tenant: &'a TenantId, limits: &'a Limits) -> Self {
        Admission { gates, tenant, limits, passes_quota: None, admitted: false, bytes: 0, refused: None }
    }

    /// Admits or refuses one profile. If it is accepted only as a sample, returns the annotation that says so.
    pub(crate) fn admit(
        &mut self,
        service: &str,
        groups: &[UsageGroup<'_>],
        now_nanos: i64,
        profile_bytes: usize,
        label_bytes: usize,
    ) -> Result<Vec<Annotation>, Fault> {
        let charge = profile_bytes.saturating_add(label_bytes);
        if let Some(fault) = &self.refused {
            self.gates.rate.limiter.count_refused(self.tenant, service, charge, self.limits);
            return Err(fault.again());
        }
        let throttled = self.check_quota(groups, now_nanos)?;
        self.bytes = self.bytes.saturating_add(profile_bytes);
        self.charge(service, charge).inspect_err(|fault| self.refused = Some(fault.again()))?;
        Ok(throttled.into_iter().collect())
    }

    /// Charges the size by which a profile was larger than declared.
    pub(crate) fn charge_undeclared(&self, service: &str, bytes: usize) {
        if bytes > 0 {
            self.gates.rate.limiter.owe(self.tenant, service, bytes, self.limits);
        }
    }

    /// Charges the tenant's rate limit for one profile. The rate limit can only refuse the first profile, and with it
    /// the whole push, so that a retry stores no profile twice. Later profiles are limited by their total size.
    fn charge(&mut self, service: &str, bytes: usize) -> Result<(), Fault> {
        let limiter = &self.gates.rate.limiter;
        if !self.admitted {
            limiter.admit(self.tenant, service, bytes, self.limits)?;
            self.admitted = true;
            return Ok(());
        }
        check_total(self.bytes, self.limits)?;
        limiter.owe(self.tenant, service, bytes, self.limits);
        Ok(())
    }

    /// Refuses the push if a quota is used up. Some pushes are accepted as samples, and their profiles get an
    /// annotation.
    fn check_quota(&mut self, groups: &[UsageGroup<'_>], now_nanos: i64) -> Result<Option<Annotation>, Fault> {
        let Some(quota) = &self.limits.ingestion_limit else { return Ok(None) };
        let Some(reached) = reached(quota, groups) else { return Ok(None) };
        let passes = || self.gates.quota.lets_pass(self.tenant, &quota.sampling);
        match self.passes_quota.get_or_insert_with(passes) {
            true => Ok(Some(annotations::throttled(quota, &reached))),
            false => Err(refusal(quota, &reached, now_nanos)),
        }
    }
}
