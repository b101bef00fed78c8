//! Reports the API version and the features that Grafana's apps check.

use flamestore_proto::capabilities::v1::feature_flags_service_server::FeatureFlagsService;
use flamestore_proto::capabilities::v1::{FeatureFlag, GetFeatureFlagsRequest, GetFeatureFlagsResponse};
use flamestore_proto::version::v1::version_server::Version;
use flamestore_proto::version::v1::{VersionRequest, VersionResponse};
use flamestore_rpc::Tenants;
use tonic::{Request, Response, Status};

/// Version of the query API.
const QUERIER_API: u64 = 1;

/// `version.v1.Version` and `capabilities.v1.FeatureFlagsService`.
#[derive(Debug, Clone, Copy)]
pub struct VersionRpc {
    /// Whether recording rules are enabled.
    pub recording_rules: bool,
}

impl VersionRpc {
    /// Returns the name, the state and the description of each feature.
    const fn features(self) -> [(&'static str, bool, &'static str); 4] {
        let rules = self.recording_rules;
        [
            (
                "v2StorageLayer",
                true,
                "Queries answer with exemplars, heatmaps and merged profiles of one storage layer",
            ),
            ("pyroscopeRuler", rules, "Recording rules turn profiles into metrics"),
            ("pyroscopeRulerFunctions", rules, "Recording rules can measure single functions"),
            (
                "utf8LabelNames",
                false,
                "Label names with any UTF-8 characters, even if the client does not request them",
            ),
        ]
    }
}

#[tonic::async_trait]
impl Version for VersionRpc {
    async fn version(&self, _: Request<VersionRequest>) -> Result<Response<VersionResponse>, Status> {
        Ok(Response::new(VersionResponse { querier_api: QUERIER_API }))
    }
}

#[tonic::async_trait]
impl FeatureFlagsService for VersionRpc {
    async fn get_feature_flags(
        &self,
        request: Request<GetFeatureFlagsRequest>,
    ) -> Result<Response<GetFeatureFlagsResponse>, Status> {
        Tenants::of_request(&request)?;
        let feature_flags = self
            .features()
            .into_iter()
            .map(|(name, enabled, description)| FeatureFlag {
                name: name.into(),
                enabled,
                description: Some(description.into()),
                documentation_url: None,
            })
            .collect();
        Ok(Response::new(GetFeatureFlagsResponse { feature_flags }))
    }
}
