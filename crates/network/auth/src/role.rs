//! The roles of credentials.

use std::fmt;
use std::str::FromStr;

use crate::error::{CredentialsError, quoted_word};

/// A permission that a credential has and a route needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum AccessRole {
    /// Pushes profiles, and uploads debug information.
    Writer,
    /// Uploads debug information.
    Uploader,
    /// Queries profiles.
    Reader,
    /// Reads, and changes settings, rules and ad hoc profiles.
    Editor,
    /// Edits, and deletes profiles.
    Manager,
    /// Reads metrics and profiles of the process.
    Monitor,
    /// Has all roles, and reads the configuration.
    Admin,
}

impl AccessRole {
    pub const ALL: [AccessRole; 7] =
        [Self::Writer, Self::Uploader, Self::Reader, Self::Editor, Self::Manager, Self::Monitor, Self::Admin];

    /// The name in the credentials file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Writer => "writer",
            Self::Uploader => "uploader",
            Self::Reader => "reader",
            Self::Editor => "editor",
            Self::Manager => "manager",
            Self::Monitor => "monitor",
            Self::Admin => "admin",
        }
    }

    /// Whether this role allows everything that `other` allows.
    pub fn includes(self, other: AccessRole) -> bool {
        self == other
            || match self {
                Self::Uploader | Self::Reader | Self::Monitor => false,
                Self::Writer => Self::Uploader.includes(other),
                Self::Editor => Self::Reader.includes(other),
                Self::Manager => Self::Editor.includes(other),
                Self::Admin => true,
            }
    }

    /// Whether the role gives access to the data of tenants.
    pub fn has_tenants(self) -> bool {
        self != Self::Monitor
    }
}

impl fmt::Display for AccessRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for AccessRole {
    type Err = CredentialsError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|role| role.as_str() == text).ok_or_else(|| {
            let known = Self::ALL.map(Self::as_str).join(", ");
            CredentialsError::new(format!("unknown role{}: the roles are {known}", quoted_word(text)))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn roles_include_exactly_the_documented_roles() {
        for (name, included) in [
            ("writer", "writer uploader"),
            ("uploader", "uploader"),
            ("reader", "reader"),
            ("editor", "reader editor"),
            ("manager", "reader editor manager"),
            ("monitor", "monitor"),
            ("admin", "writer uploader reader editor manager monitor admin"),
        ] {
            let role: AccessRole = name.parse().unwrap();
            let found: Vec<_> = AccessRole::ALL.iter().filter(|r| role.includes(**r)).map(|r| r.as_str()).collect();
            assert_eq!(found.join(" "), included);
        }
    }
}
