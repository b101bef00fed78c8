//! The authenticated caller of a request, and its permissions.

use std::sync::Arc;

use flamestore_model::TenantId;

use crate::refusal::{AuthRefusal, RefusalReason};
use crate::role::AccessRole;

/// The way in which a caller was recognised.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AuthMethod {
    Token,
    Password,
    Jwt,
    Certificate,
    Session,
    Anonymous,
}

impl AuthMethod {
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Token => "token",
            Self::Password => "password",
            Self::Jwt => "jwt",
            Self::Certificate => "certificate",
            Self::Session => "session",
            Self::Anonymous => "anonymous",
        }
    }
}

/// The tenants for which a role holds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TenantScope {
    All,
    /// Sorted and without duplicates.
    Only(Vec<TenantId>),
}

impl TenantScope {
    pub(crate) fn only(mut tenants: Vec<TenantId>) -> Self {
        tenants.sort();
        tenants.dedup();
        TenantScope::Only(tenants)
    }

    pub fn contains(&self, tenant: &TenantId) -> bool {
        match self {
            TenantScope::All => true,
            TenantScope::Only(tenants) => tenants.binary_search(tenant).is_ok(),
        }
    }
}

/// Roles for some tenants.
#[derive(Debug, Clone)]
pub(crate) struct Permission {
    pub roles: Vec<AccessRole>,
    pub tenants: TenantScope,
}

/// A person who has logged in at an identity provider.
#[derive(Debug, Clone)]
pub struct User {
    /// The name for people. It need not be unique.
    pub name: Arc<str>,
    pub session_end_ms: i64,
}

/// An authenticated caller. Clones share their data.
#[derive(Debug, Clone)]
pub struct Principal {
    pub(crate) name: Arc<str>,
    pub(crate) subject: Option<Arc<str>>,
    pub(crate) user: Option<User>,
    /// The label of the secret that matched.
    pub(crate) secret: Option<Arc<str>>,
    pub(crate) method: AuthMethod,
    /// A JWT has one for each matching grant. They stay apart, so that a role does not spread to other tenants.
    pub(crate) permissions: Arc<[Permission]>,
}

impl Principal {
    pub(crate) fn new(name: Arc<str>, method: AuthMethod, permissions: Arc<[Permission]>) -> Self {
        Principal { name, subject: None, user: None, secret: None, method, permissions }
    }

    /// The name of the credential, the issuer of the JWT, or `anonymous`. It is from the file, so it can be a label.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The `sub` claim of a JWT. It must not be a label, because the number of subjects has no bound.
    pub fn subject(&self) -> Option<&str> {
        self.subject.as_deref()
    }

    /// The name of the credential, or of a person with their provider. A person can have the name of a credential.
    pub fn full_name(&self) -> String {
        match &self.user {
            Some(user) => format!("{} at {}", user.name, self.name),
            None => self.name.to_string(),
        }
    }

    pub fn user(&self) -> Option<&User> {
        self.user.as_ref()
    }

    /// The position of the matching secret in `secrets`, from 1, or `certificate`, `jwt`, `session` or `none`.
    pub fn secret(&self) -> &str {
        match (&self.secret, self.method) {
            (Some(position), _) => position,
            (None, AuthMethod::Anonymous) => "none",
            (None, method) => method.as_str(),
        }
    }

    pub fn method(&self) -> AuthMethod {
        self.method
    }

    /// Returns all roles, with those that other roles include.
    pub fn roles(&self) -> Vec<AccessRole> {
        AccessRole::ALL.into_iter().filter(|role| self.has(*role)).collect()
    }

    /// Whether the caller has the role for any tenant.
    pub fn has(&self, role: AccessRole) -> bool {
        self.scopes(role).next().is_some()
    }

    /// Returns the tenants for which the caller has the role.
    pub fn tenants(&self, role: AccessRole) -> TenantScope {
        let mut all = Vec::new();
        for scope in self.scopes(role) {
            match scope {
                TenantScope::All => return TenantScope::All,
                TenantScope::Only(tenants) => all.extend_from_slice(tenants),
            }
        }
        TenantScope::only(all)
    }

    /// Returns the tenant of a request that names none, if the caller has the role for exactly one.
    pub fn only_tenant(&self, role: AccessRole) -> Option<TenantId> {
        match self.tenants(role) {
            TenantScope::Only(mut tenants) if tenants.len() == 1 => tenants.pop(),
            _ => None,
        }
    }

    /// Checks that the caller has the role.
    ///
    /// # Errors
    /// `MissingRole`, or `Missing` for an anonymous caller.
    pub fn require(&self, role: AccessRole) -> Result<(), AuthRefusal> {
        if self.has(role) {
            return Ok(());
        }
        Err(self.lacks(RefusalReason::MissingRole, &format!("the role {role}")))
    }

    /// Checks that the caller has the role for each of the tenants.
    ///
    /// # Errors
    /// `MissingRole` or `ForeignTenant`, or `Missing` for an anonymous caller.
    pub fn require_tenants(&self, role: AccessRole, tenants: &[TenantId]) -> Result<(), AuthRefusal> {
        self.require(role)?;
        match tenants.iter().find(|tenant| !self.scopes(role).any(|scope| scope.contains(tenant))) {
            Some(tenant) => {
                Err(self.lacks(RefusalReason::ForeignTenant, &format!("the role {role} for the tenant {tenant}")))
            }
            None => Ok(()),
        }
    }

    fn scopes(&self, role: AccessRole) -> impl Iterator<Item = &TenantScope> {
        self.permissions.iter().filter(move |p| p.roles.iter().any(|own| own.includes(role))).map(|p| &p.tenants)
    }

    fn lacks(&self, reason: RefusalReason, needed: &str) -> AuthRefusal {
        let holder = match self.method {
            AuthMethod::Anonymous => {
                return RefusalReason::Missing.because(format!("no credentials: this request needs {needed}"));
            }
            AuthMethod::Jwt => "this JWT of",
            _ if self.user.is_some() => "this user of",
            _ => "the credential",
        };
        let refusal = reason.because(format!("{holder} {} does not have {needed}", self.name)).of(&self.name);
        // The credential of a person is the provider, which does not tell an operator whom to give a grant.
        AuthRefusal { detail: self.user.as_ref().map(|user| format!("{} lacks {needed}", user.name)), ..refusal }
    }
}
