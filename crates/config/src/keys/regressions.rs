//! Keys of the continuous search for regressions.

use crate::key::{Key, KeyKind::*};

pub(super) const KEYS: &[Key] = &[
    Key::ours(
        "regressions.enabled",
        "regressions.enabled",
        Bool,
        "true",
        "Query-frontends look for regressions in the background. `/api/v1/regressions` works without it.",
    ),
    Key::ours(
        "regressions.evaluation_interval",
        "regressions.evaluation-interval",
        Duration,
        "5m",
        "Interval of the evaluation, from 1s to 1h. The first one is an interval after the start.",
    ),
    Key::ours(
        "regressions.alertmanager_urls",
        "regressions.alertmanager-urls",
        List,
        "",
        "Alertmanagers that each get all findings, such as `http://alertmanager:9093`. A URL may have a user and a password.",
    ),
    Key::ours(
        "regressions.alertmanager_credentials_file",
        "regressions.alertmanager-credentials-file",
        Text,
        "",
        "File with `user:password` or a bearer token for the Alertmanagers. It is read for each request.",
    ),
];
