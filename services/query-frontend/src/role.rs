//! The query-frontend as a role of a process.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_admin::Admin;
use flamestore_findings::metrics::{JobMetrics, RecordingMetrics, RegressionMetrics};
use flamestore_findings::rules::recorder::{Recorder, record};
use flamestore_findings::watch::{self, Watch};
use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_proto::adhocprofiles::v1::ad_hoc_profile_service_server::AdHocProfileServiceServer;
use flamestore_proto::capabilities::v1::feature_flags_service_server::FeatureFlagsServiceServer;
use flamestore_proto::querier::v1::querier_service_server::QuerierServiceServer;
use flamestore_proto::settings::v1::recording_rules_service_server::RecordingRulesServiceServer;
use flamestore_proto::settings::v1::settings_service_server::SettingsServiceServer;
use flamestore_proto::vcs::v1::vcs_service_server::VcsServiceServer;
use flamestore_proto::version::v1::version_server::VersionServer;
use flamestore_ring::Role;
use flamestore_rpc::{Access, served};
use flamestore_server::{Component, Context, Endpoints, RoleSpec, debuginfo};
use flamestore_telemetry::Metrics;
use tokio_util::sync::CancellationToken;

use crate::about::VersionRpc;
use crate::adhoc::{self, AdHocRpc};
use crate::frontend::{Frontend, FrontendMetrics};
use crate::grpc::QuerierRpc;
use crate::rules::{self, RulesRpc};
use crate::settings::SettingsRpc;
use crate::vcs::VcsRpc;

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::QueryFrontend,
    memory: &[MemoryUse::Queries],
    metrics: &[
        Metrics::add::<FrontendMetrics>,
        Metrics::add::<RegressionMetrics>,
        Metrics::add::<RecordingMetrics>,
        Metrics::add::<JobMetrics>,
    ],
    needs: Some(Role::Querier),
    member_id: None,
    ui_constants: Some(crate::ui_constants::module),
    build: |context| Box::pin(async { Ok(Arc::new(FrontendRole::new(context)?) as _) }),
};

const SETTINGS: &[(&str, Access)] = &[("Get", Access::Read), ("Set", Access::Edit), ("Delete", Access::Edit)];
const ADHOC: &[(&str, Access)] =
    &[("Get", Access::Read), ("List", Access::Read), ("Diff", Access::Read), ("Upload", Access::Edit)];
const RULES: &[(&str, Access)] = &[
    ("GetRecordingRule", Access::Read),
    ("ListRecordingRules", Access::Read),
    ("UpsertRecordingRule", Access::Edit),
    ("DeleteRecordingRule", Access::Edit),
];

struct FrontendRole {
    context: Arc<Context>,
    bucket: Bucket,
    frontend: Arc<Frontend>,
    watch: Arc<Watch>,
    recorder: Option<Recorder>,
}

impl FrontendRole {
    fn new(context: Arc<Context>) -> Result<Self, Fault> {
        let frontend = Arc::new(Frontend::new(context.clone()));
        let watch = Arc::new(Watch::new(context.clone(), frontend.clone())?);
        let bucket = context.bucket()?;
        let recorder = Recorder::new(&context, frontend.clone(), &bucket)?;
        Ok(FrontendRole { bucket, context, frontend, watch, recorder })
    }
}

#[async_trait]
impl Component for FrontendRole {
    fn routes(&self, public: &mut Endpoints, _: &mut Endpoints) -> Result<(), Fault> {
        let context = &self.context;
        let bucket = self.bucket.clone();
        let config = &self.context.config;
        let overrides = context.overrides.clone();
        let clock = context.clock.clone();
        let rng = context.rng.clone();
        let frontend = self.frontend.clone();
        public.add_http(crate::http::routes(frontend.clone()));
        public.add_http(crate::http::compare::routes(frontend.clone()));
        public.add_http(crate::http::regressions::routes(frontend.clone()));
        public.add_http(watch::routes(self.watch.clone()));
        public.add_http(flamestore_mcp::routes(context.clone(), frontend.clone(), frontend.sources.clone()));
        public.add_http(adhoc::routes(bucket.clone()));
        // Other roles serve these endpoints too, and a path can have only one handler.
        if !config.target.runs(Role::Distributor) {
            debuginfo::add_to(public, context);
        }
        if !config.target.runs(Role::Compactor) {
            public.add_http(Admin::of(context)?.routes());
        }
        let settings = SettingsRpc::new(bucket.clone(), overrides.clone(), clock.clone());
        let adhoc = adhoc::AdHocParts {
            bucket: bucket.clone(),
            overrides: overrides.clone(),
            clock: clock.clone(),
            rng: rng.clone(),
        };
        let about = VersionRpc { recording_rules: config.recording_rules_enabled };
        public
            .grpc
            .add(served!(QuerierServiceServer::new(QuerierRpc(frontend))), Access::Read)
            .add_methods(served!(SettingsServiceServer::new(settings)), SETTINGS)
            .add_methods(served!(AdHocProfileServiceServer::new(AdHocRpc::new(adhoc))), ADHOC)
            .add(served!(VcsServiceServer::new(VcsRpc)), Access::Read)
            .add(served!(VersionServer::new(about)), Access::Any)
            .add(served!(FeatureFlagsServiceServer::new(about)), Access::Any);
        if about.recording_rules {
            let rules = RulesRpc::new(rules::RuleParts { bucket, overrides, clock, rng });
            public.grpc.add_methods(served!(RecordingRulesServiceServer::new(rules)), RULES);
        }
        Ok(())
    }

    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let jobs = async { tokio::join!(self.watch.work(), record(&self.context, self.recorder.as_ref())) };
        stop.run_until_cancelled(jobs).await;
        Ok(())
    }
}
