//! The gRPC services of the query-frontend.

use std::sync::Arc;

use flamestore_clock::{Clock, Rng};
use flamestore_limits::Overrides;
use flamestore_objstore::Bucket;
use flamestore_proto::adhocprofiles::v1::ad_hoc_profile_service_server::AdHocProfileServiceServer;
use flamestore_proto::capabilities::v1::feature_flags_service_server::FeatureFlagsServiceServer;
use flamestore_proto::debuginfo::v1alpha1::debuginfo_service_server::DebuginfoServiceServer;
use flamestore_proto::querier::v1::querier_service_server::QuerierServiceServer;
use flamestore_proto::settings::v1::recording_rules_service_server::RecordingRulesServiceServer;
use flamestore_proto::settings::v1::settings_service_server::SettingsServiceServer;
use flamestore_proto::vcs::v1::vcs_service_server::VcsServiceServer;
use flamestore_proto::version::v1::version_server::VersionServer;
use flamestore_rpc::served;
use tonic::service::Routes;

use crate::about::VersionRpc;
use crate::adhoc::{self, AdHocRpc};
use crate::debuginfo::DebuginfoRpc;
use crate::frontend::Frontend;
use crate::grpc::QuerierRpc;
use crate::rules::{self, RulesRpc};
use crate::settings::SettingsRpc;
use crate::vcs::VcsRpc;

/// Dependencies of the services.
pub struct FrontendServices {
    pub frontend: Arc<Frontend>,
    pub bucket: Bucket,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    /// Whether to serve recording rules.
    pub recording_rules: bool,
}

impl FrontendServices {
    /// Adds the services to the routes.
    pub fn add_to(self, routes: Routes) -> Routes {
        let FrontendServices { frontend, bucket, overrides, clock, rng, recording_rules } = self;
        let adhoc = adhoc::AdHocParts { bucket: bucket.clone(), overrides: overrides.clone(), clock, rng: rng.clone() };
        let about = VersionRpc { recording_rules };
        let routes = routes
            .add_service(served!(QuerierServiceServer::new(QuerierRpc(frontend))))
            .add_service(served!(SettingsServiceServer::new(SettingsRpc::new(bucket.clone()))))
            .add_service(served!(AdHocProfileServiceServer::new(AdHocRpc::new(adhoc))))
            .add_service(served!(DebuginfoServiceServer::new(DebuginfoRpc)))
            .add_service(served!(VcsServiceServer::new(VcsRpc)))
            .add_service(served!(VersionServer::new(about)))
            .add_service(served!(FeatureFlagsServiceServer::new(about)));
        if !recording_rules {
            return routes;
        }
        let rules = RulesRpc::new(rules::RuleParts { bucket, overrides, rng });
        routes.add_service(served!(RecordingRulesServiceServer::new(rules)))
    }
}
