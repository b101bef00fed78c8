//! Keys of requests to Alertmanagers, remote write, JWT issuers, debuginfod and servers of runtime files.

use crate::key::{Key, KeyKind::*};

pub(super) const KEYS: &[Key] = &[
    Key::ours(
        "outbound.ca_files",
        "outbound.ca-files",
        List,
        "",
        "PEM files with CAs, beside those of the system, for Alertmanagers, remote write, keys of JWT issuers, debuginfod and \
         runtime files.",
    ),
    Key::ours(
        "outbound.credentials_files",
        "outbound.credentials-files",
        List,
        "",
        "Entries `URL PATH`. Requests below the URL get the `user:password` or bearer token in the file, which is read each time.",
    ),
    Key::ours(
        "outbound.headers",
        "outbound.headers",
        List,
        "",
        "Entries `URL NAME=VALUE`. Requests below the URL get the header, as in `http://mimir:8080 X-Scope-OrgID=ops`.",
    ),
];
