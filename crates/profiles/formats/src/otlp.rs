//! Decodes OTLP profiles of all revisions of opentelemetry-proto since the first `v1development`.
//!
//! The tables are split into entries once per request. Each profile then becomes one pprof per service of its samples.
//! `benches/formats.rs` measures this code.

mod convert;
mod dictionary;
mod profile;
mod revision;
mod signal;

use std::borrow::Cow;

use flamestore_codec::fields::{Broken, FieldValue, Fields, messages};
use flamestore_model::labels::names;
use flamestore_model::labels::names::UNKNOWN_SERVICE;
use flamestore_model::{Fault, FaultId, Kind};

use crate::caps::DecodeLimits;
use crate::ingested::Ingested;
use crate::otlp::dictionary::{Attribute, Dictionary, Scalar, too_long};
use crate::otlp::revision::{Request, Revision};

pub use dictionary::MAX_TABLE_ENTRIES;
pub use signal::check_json;

/// Maximum number of attributes of a resource and of a scope. They become labels, and a series may only have a few
/// dozen.
const MAX_ORIGIN_ATTRIBUTES: usize = 1 << 12;
/// Further rejected profiles of a request count for the last entry.
const MAX_REJECTIONS: usize = 256;

const SERVICE_NAME: &[u8] = b"service.name";
const EXECUTABLE_NAME: &[u8] = b"process.executable.name";

/// The result of a request with valid tables. Invalid profiles do not affect the others.
#[derive(Debug, Default)]
pub struct Export {
    pub ingested: Ingested,
    /// Number of rejected profiles.
    pub refused: u64,
    /// The error of the first rejected profile.
    pub first_fault: Option<Fault>,
    /// The rejected profiles, in their order.
    pub rejections: Vec<Rejection>,
}

/// Consecutive profiles of one scope that were rejected with the same error id.
#[derive(Debug)]
pub struct Rejection {
    /// Those of the resource and the scope, and the service.
    pub labels: Vec<(String, String)>,
    pub fault: Fault,
    pub profiles: u64,
}

/// The message version that a sender declares. It determines how the messages are decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Declared(Revision);

impl Declared {
    /// The header with the version. Senders use it since opentelemetry-proto 1.12.
    pub const HEADER: &str = "otlp-profiles-development-version";

    /// Parses the value of the header.
    ///
    /// Errors: `Invalid` for an unknown version, because guessing could store wrong data.
    pub fn parse(version: &str) -> Result<Declared, Fault> {
        match version.trim() {
            "1" => Ok(Declared(Revision::V1_10)),
            other => Err(Fault::of(
                FaultId::OtlpMalformed,
                format!("OTLP-Profiles-Development-Version: version {other:?} of the messages is not known here; 1 is"),
            )),
        }
    }
}

/// Decodes an uncompressed `ExportProfilesServiceRequest` in protobuf. If no version is declared, it is detected from
/// the fields.
///
/// Errors apply to the whole request: `Invalid` if the message is invalid or its tables are missing, `TooLarge` if the
/// total size of its profiles would exceed [`DecodeLimits::max_inflated_bytes`].
pub fn read(body: &[u8], declared: Option<Declared>, caps: &DecodeLimits) -> Result<Export, Fault> {
    let request = Request::read(body).map_err(broken)?;
    if request.dictionaries.is_empty() {
        signal::check_protobuf(body)?;
    }
    let found = match declared {
        Some(Declared(revision)) => Some(revision).filter(|_| !request.dictionaries.is_empty()),
        None => Revision::of(&request).map_err(broken)?,
    };
    let Some(revision) = found else {
        if messages(body, 1).next().is_none() {
            return Ok(Export::default());
        }
        return Err(Fault::of(
            FaultId::OtlpMalformed,
            "OTLP: the request has no dictionary: profiles point into its tables",
        ));
    };
    let mut reader = Reader { revision, caps, budget: caps.max_inflated_bytes, export: Export::default() };
    let dictionary = Dictionary::read(&request.dictionaries, revision)?;
    for message in messages(body, 1) {
        reader.resource(message, &dictionary)?;
    }
    Ok(reader.export)
}

struct Reader<'c> {
    revision: Revision,
    caps: &'c DecodeLimits,
    /// Number of bytes that may still be written for this request. Profiles share the tables, so a small request can
    /// expand to a large result.
    budget: usize,
    export: Export,
}

/// Common properties of all profiles of a scope.
struct Origin<'a> {
    /// Labels without `__name__` and `service_name`.
    labels: Vec<(String, String)>,
    /// The service of the resource.
    service: Option<Cow<'a, str>>,
    fallback_service: String,
}

impl Reader<'_> {
    fn resource<'a>(&mut self, message: &'a [u8], dictionary: &Dictionary<'a>) -> Result<(), Fault> {
        let attributes = attributes(message, 1, dictionary)?;
        messages(message, 2).try_for_each(|scope| self.scope(scope, &attributes, dictionary))
    }

    fn scope<'a>(
        &mut self,
        message: &'a [u8],
        of_resource: &[Attribute<'a>],
        dictionary: &Dictionary<'a>,
    ) -> Result<(), Fault> {
        let of_scope = attributes(message, 3, dictionary)?;
        let origin = self.origin(of_resource, &of_scope)?;
        let mut last_id = None;
        for message in messages(message, 2) {
            let own_tables = match self.revision {
                Revision::V1_5 => Some(Dictionary::read(&[message], self.revision)?),
                _ => None,
            };
            match self.profile(message, &origin, own_tables.as_ref().unwrap_or(dictionary)) {
                Ok(()) => {}
                // The budget applies to the whole request, so the remaining profiles would exceed it, too.
                Err(fault) if fault.kind == Kind::TooLarge => return Err(fault),
                Err(fault) => {
                    self.reject(&origin, &fault, last_id.replace(fault.id) == Some(fault.id))?;
                    self.export.refused += 1;
                    self.export.first_fault.get_or_insert(fault);
                }
            }
        }
        Ok(())
    }

    fn reject(&mut self, origin: &Origin<'_>, fault: &Fault, is_like_last: bool) -> Result<(), Fault> {
        let is_full = self.export.rejections.len() == MAX_REJECTIONS;
        if let Some(last) = self.export.rejections.last_mut()
            && (is_like_last || is_full)
        {
            last.profiles += 1;
            return Ok(());
        }
        let mut labels = origin.labels.clone();
        let service = origin.service.as_deref().unwrap_or(&origin.fallback_service);
        labels.push((names::SERVICE_NAME.to_owned(), service.to_owned()));
        self.spend(text_bytes(&labels))?;
        self.export.rejections.push(Rejection { labels, fault: fault.again(), profiles: 1 });
        Ok(())
    }

    fn origin<'a>(&mut self, of_resource: &[Attribute<'a>], of_scope: &[Attribute<'a>]) -> Result<Origin<'a>, Fault> {
        let mut labels: Vec<(String, String)> =
            vec![(names::OTEL.to_owned(), "true".to_owned()), (names::DELTA.to_owned(), "false".to_owned())];
        let first = labels.len();
        for attribute in of_resource.iter().chain(of_scope).filter(|attribute| !is_derived(attribute.key)) {
            let name = String::from_utf8_lossy(attribute.key);
            match attribute.value.text() {
                Some(value) => labels.push((name.into_owned(), value.into_owned())),
                None => self.export.ingested.notes.attributes_dropped += 1,
            }
        }
        // If keys are equal, the first one is kept. The sort is stable.
        if let Some(own) = labels.get_mut(first..) {
            own.sort_by(|a, b| a.0.cmp(&b.0));
        }
        labels.dedup_by(|later, earlier| later.0 == earlier.0);
        self.spend(text_bytes(&labels))?;
        let find = |key: &[u8]| of_resource.iter().find(|a| a.key == key).and_then(|a| a.value.text());
        let fallback_service = match find(EXECUTABLE_NAME) {
            Some(executable) => format!("{UNKNOWN_SERVICE}:{executable}"),
            None => UNKNOWN_SERVICE.to_owned(),
        };
        // A pod can have a label `service_name`.
        let service = find(SERVICE_NAME).or_else(|| find(names::SERVICE_NAME.as_bytes()));
        Ok(Origin { labels, service, fallback_service })
    }

    /// Subtracts bytes from the budget, or fails if it is exceeded.
    fn spend(&mut self, bytes: usize) -> Result<(), Fault> {
        match self.budget.checked_sub(bytes) {
            Some(left) => {
                self.budget = left;
                Ok(())
            }
            None => Err(Fault::over(
                FaultId::UnfoldsTooLarge,
                "OTLP: the profiles of the request unfold to more than allowed",
                format_args!("{} bytes", self.caps.max_inflated_bytes),
            )),
        }
    }
}

/// Returns the attributes of a resource or scope, which is field `number` of the message `of`.
fn attributes<'a>(of: &'a [u8], number: u32, dictionary: &Dictionary<'a>) -> Result<Vec<Attribute<'a>>, Fault> {
    let mut attributes = Vec::new();
    for field in Fields::of(of) {
        let (1, FieldValue::Bytes(message)) = field.map_err(broken)? else { continue };
        for field in Fields::of(message) {
            match field.map_err(broken)? {
                (n, FieldValue::Bytes(pair)) if n == number => {
                    attributes.push(dictionary.key_value(pair).map_err(broken)?);
                }
                _ => {}
            }
            if attributes.len() > MAX_ORIGIN_ATTRIBUTES {
                return Err(too_long("the attributes of a resource or scope", MAX_ORIGIN_ATTRIBUTES));
            }
        }
    }
    Ok(attributes)
}

/// Whether the server sets the label with this name, so that an attribute must not become a second one.
fn is_derived(key: &[u8]) -> bool {
    [names::SERVICE_NAME, names::PROFILE_NAME, names::OTEL, names::DELTA].iter().any(|name| name.as_bytes() == key)
}

fn text_bytes(labels: &[(String, String)]) -> usize {
    labels.iter().map(|(name, value)| name.len() + value.len()).sum()
}

fn broken(_: Broken) -> Fault {
    Fault::of(FaultId::OtlpMalformed, "OTLP: the body is not an ExportProfilesServiceRequest in protobuf")
}

impl<'a> Attribute<'a> {
    /// Returns the value if this attribute is `service.name`.
    fn as_service(&self) -> Option<Cow<'a, str>> {
        match self.value {
            Scalar::Text(_) if self.key == SERVICE_NAME => self.value.text(),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests;
