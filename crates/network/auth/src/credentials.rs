//! The checked content of the credentials file. A reload replaces it as a whole.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use flamestore_model::tenant::MAX_TENANT_BYTES;

use crate::document::{self, CredentialEntry, Document, LoginEntry, line_of, permission};
use crate::error::{CredentialsError, fail};
use crate::files::{Files, decode_text};
use crate::issuer::Issuer;
use crate::login::LoginClient;
use crate::principal::{AuthMethod, Permission, Principal};
use crate::secret::{Secret, Sha256, Verifier};
use crate::session::Sessions;
use crate::settings::AuthSettings;

const ANONYMOUS: &str = "anonymous";

pub(crate) struct Credential {
    pub name: Arc<str>,
    pub secrets: Vec<Secret>,
    permissions: Arc<[Permission]>,
}

impl Credential {
    pub(crate) fn principal(&self, method: AuthMethod, secret: Option<&Secret>) -> Principal {
        let principal = Principal::new(Arc::clone(&self.name), method, Arc::clone(&self.permissions));
        Principal { secret: secret.map(|secret| Arc::clone(&secret.label)), ..principal }
    }

    pub(crate) fn has_password(&self) -> bool {
        self.secrets.iter().any(|secret| secret.password_hash().is_some())
    }
}

#[derive(Default)]
pub(crate) struct Credentials {
    pub by_name: HashMap<Arc<str>, Arc<Credential>>,
    pub by_token: HashMap<Sha256, Arc<Credential>>,
    /// The keys are URIs, and DNS names in lower case.
    pub by_certificate: HashMap<String, Arc<Credential>>,
    pub with_password: Vec<Arc<Credential>>,
    pub issuers: Vec<Issuer>,
    pub anonymous: Option<Principal>,
    pub sessions: Sessions,
    pub warnings: Vec<String>,
    /// The secrets that were left out because their files are empty or absent, by path as written.
    pub blank_files: BTreeMap<String, CredentialsError>,
    /// A hash of all files that were read.
    pub fingerprint: Vec<u8>,
}

impl Credentials {
    /// Reads all files. Issuers keep the keys that they fetched in `previous`.
    pub(crate) fn load(settings: &AuthSettings, previous: &Credentials) -> Result<Self, CredentialsError> {
        let mut files = Files::beside(&settings.file);
        let mut loaded = Self::read(settings, previous, &mut files).map_err(|e| e.at(settings.file.display()))?;
        if let Some(path) = &settings.session_key_file {
            loaded.sessions =
                files.bytes(path).and_then(|key| Sessions::with_key(&key)).map_err(|e| e.at(path.display()))?;
        }
        loaded.fingerprint = files.fingerprint();
        Ok(loaded)
    }

    fn read(settings: &AuthSettings, previous: &Credentials, files: &mut Files) -> Result<Self, CredentialsError> {
        let document: Document = document::parse(&decode_text(&files.bytes(&settings.file)?)?)?;
        // An editor empties the file for a moment while it saves. That must not lock everybody out.
        if document.credentials.is_none() && document.issuers.is_none() && document.anonymous.is_none() {
            return fail("the file has no credentials: create one with `flamectl token`, or write `credentials: []`");
        }
        let mut loaded = Credentials { warnings: document.wildcard_warnings(), ..Credentials::default() };
        if let Some(entry) = &document.anonymous {
            let anonymous = &entry.value;
            let tenants = anonymous.tenants.as_deref();
            let permission = permission(&anonymous.roles, tenants, anonymous.all_tenants, settings.multitenancy)
                .map_err(|e| e.at(ANONYMOUS).at(line_of(entry)))?;
            loaded.anonymous = Some(Principal::new(ANONYMOUS.into(), AuthMethod::Anonymous, [permission].into()));
        }
        for entry in document.credentials.iter().flatten() {
            check_name(&entry.value.name).map_err(|e| e.at(line_of(entry)))?;
            let place = format!("{}: credential {}", line_of(entry), entry.value.name);
            loaded.add(&entry.value, &place, settings, files).map_err(|e| e.at(place))?;
        }
        for entry in document.issuers.iter().flatten() {
            let issuer = Issuer::read(&entry.value, settings, &previous.issuers, files);
            let place = format!("{}: issuer", line_of(entry));
            let mut issuer = issuer.map_err(|e| e.at(&place))?;
            if let Some(login) = &entry.value.login {
                issuer.login = loaded.read_login(&issuer.name, login, &place, settings, files)?;
            }
            if loaded.issuers.iter().any(|other| other.name == issuer.name) {
                return fail(format!("{}: the issuer {} is listed twice", line_of(entry), issuer.name));
            }
            loaded.warnings.extend(issuer.warning());
            loaded.issuers.push(issuer);
        }
        Ok(loaded)
    }

    /// Returns `None` if the secret of the client is revoked.
    fn read_login(
        &mut self,
        issuer: &str,
        entry: &LoginEntry,
        place: &str,
        settings: &AuthSettings,
        files: &mut Files,
    ) -> Result<Option<LoginClient>, CredentialsError> {
        let blank_file = entry.client_secret_file.as_ref().filter(|path| files.is_blank(path));
        let read = LoginClient::read(issuer, entry, settings, files).map_err(|e| e.at("`login`").at(place));
        if let (Err(error), Some(path)) = (&read, blank_file) {
            self.blank_files.insert(path.clone(), error.clone().at(settings.file.display()));
            self.warnings.push(format!(
                "the login at {issuer} is revoked, because its `client_secret_file` is empty or absent: remove the \
                 entry before the next start"
            ));
            return Ok(None);
        }
        let client = read?;
        if client.has_short_secret() && settings.session_key_file.is_none() {
            self.warnings.push(format!(
                "the sessions of {issuer} rest on a short client secret: use a long random one, or set \
                 auth.session_key_file"
            ));
        }
        Ok(Some(client))
    }

    fn add(
        &mut self,
        entry: &CredentialEntry,
        entry_place: &str,
        settings: &AuthSettings,
        files: &mut Files,
    ) -> Result<(), CredentialsError> {
        let name = entry.name.as_str();
        if self.by_name.contains_key(name) || (name == ANONYMOUS && self.anonymous.is_some()) {
            return fail("another entry has the same name");
        }
        let permission = permission(&entry.roles, entry.tenants.as_deref(), entry.all_tenants, settings.multitenancy)?;
        if entry.secrets.is_none() && entry.certificates.is_none() {
            return fail("it needs `secrets` or `certificates`");
        }
        let mut secrets = Vec::new();
        for (position, written) in (1..).zip(entry.secrets.iter().flatten()) {
            let place = || format!("secret {position} in {}", line_of(written));
            let blank_file = written.value.file.as_ref().filter(|path| files.is_blank(path));
            let secret = match (Secret::read(&written.value, position, files), blank_file) {
                (Err(error), Some(path)) => {
                    self.blank_files
                        .insert(path.clone(), error.at(place()).at(entry_place).at(settings.file.display()));
                    self.warnings.push(format!(
                        "secret {position} of the credential {name} is revoked, because its file is empty or absent: \
                         remove the entry before the next start"
                    ));
                    continue;
                }
                (read, _) => read.map_err(|e| e.at(place()))?,
            };
            if let Verifier::Token(hash) = &secret.verifier
                && let Some(other) = self.by_token.get(hash)
            {
                return fail(format!("{}: the credential {} has the same token", place(), other.name));
            }
            if secret.has_expired(settings.clock.now_millis()) {
                self.warnings.push(format!("secret {position} of the credential {name} has expired"));
            } else if secret.is_weak {
                self.warnings.push(format!("secret {position} of the credential {name} is short enough to be guessed"));
            }
            secrets.push(secret);
        }
        let certificates = entry.certificates.as_deref().unwrap_or_default();
        if secrets.is_empty() && certificates.is_empty() {
            self.warnings.push(format!("the credential {name} has no secret, so nobody can use it"));
        }

        let credential = Arc::new(Credential { name: name.into(), secrets, permissions: [permission].into() });
        for secret in &credential.secrets {
            if let Verifier::Token(hash) = secret.verifier {
                self.by_token.insert(hash, Arc::clone(&credential));
            }
        }
        for written in certificates {
            if let Some(other) = self.by_certificate.insert(certificate_name(written)?, Arc::clone(&credential)) {
                return fail(format!("the credential {} already has the certificate name {written}", other.name));
            }
        }
        if credential.has_password() {
            self.with_password.push(Arc::clone(&credential));
        }
        self.by_name.insert(Arc::clone(&credential.name), credential);
        Ok(())
    }
}

/// Checks the name of a credential. Every name of a tenant is allowed, and so are e-mail addresses.
pub(crate) fn check_name(name: &str) -> Result<(), CredentialsError> {
    const SIGNS: &str = "!-_.*'()@+";
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || SIGNS.contains(c);
    if (1..=MAX_TENANT_BYTES).contains(&name.len()) && name.chars().all(is_allowed) {
        return Ok(());
    }
    fail(format!("the name of a credential must have 1 to {MAX_TENANT_BYTES} letters, digits or {SIGNS}"))
}

fn certificate_name(written: &str) -> Result<String, CredentialsError> {
    let is_dns = |c: char| c.is_ascii_alphanumeric() || "-_.*".contains(c);
    if !written.is_empty() && written.chars().all(is_dns) {
        Ok(written.to_ascii_lowercase())
    } else if written.contains(':') && written.chars().all(|c| c.is_ascii_graphic()) {
        Ok(written.to_owned())
    } else {
        fail("`certificates` must have DNS names or URIs from the subject alternative names of certificates")
    }
}
