//! Converts errors of the store to faults that name the object and the cause.

use std::error::Error as StdError;
use std::io;

use flamestore_model::{Fault, FaultId, Kind};
use object_store::Error;

/// Maximum length of a store's error message in a fault, in characters.
const MAX_CAUSE_CHARS: usize = 200;

/// The error for a response that may be correct after a retry.
pub(crate) fn retryable(key: &str, what: &str) -> Fault {
    Fault::of(FaultId::BucketFailing, format!("bucket: {key:?} {what}; the call can be repeated"))
}

/// The error if the configuration keys under `keys` are not valid for the store.
pub(crate) fn unusable(keys: &str, error: Error) -> Fault {
    Fault::invalid(format!("the bucket cannot be opened with the settings {keys}.*")).caused_by(error)
}

/// Converts an error of the store. The kind tells the caller whether to retry; the message has the object key and the
/// cause.
pub(crate) fn of(error: Error, doing: &str, key: &str) -> Fault {
    let (kind, hint) = match &error {
        Error::NotFound { .. } => (Kind::NotFound, "it is not there".to_owned()),
        Error::PermissionDenied { .. } | Error::Unauthenticated { .. } => (
            Kind::Internal,
            format!(
                "the store refused the credentials ({}); check them and their permissions for the bucket",
                cause(&error)
            ),
        ),
        Error::InvalidPath { .. } => (Kind::Internal, "the key is not a legal path".to_owned()),
        Error::NotSupported { .. } | Error::NotImplemented { .. } => {
            (Kind::Internal, "the store does not support this; use one with conditional puts".to_owned())
        }
        _ => (Kind::Unavailable, format!("the store failed ({}); the call can be repeated", cause(&error))),
    };
    let message = format!("bucket: cannot {doing} {key:?}: {hint}");
    let fault = match kind {
        Kind::Unavailable => Fault::of(FaultId::BucketFailing, message),
        _ if matches!(error, Error::PermissionDenied { .. } | Error::Unauthenticated { .. }) => {
            Fault::of(FaultId::BucketDenied, message)
        }
        _ => Fault::new(kind, message),
    };
    fault.caused_by(error)
}

/// Returns the root cause of an error in one short line, such as "No space left on device (os error 28)".
pub(crate) fn cause(error: &(dyn StdError + 'static)) -> String {
    let text = causes(error).last().map(ToString::to_string).unwrap_or_default();
    // Stores respond with XML, of which only two elements are useful for operators.
    let element = |name: &str| {
        let (_, rest) = text.split_once(&format!("<{name}>"))?;
        Some(rest.split_once('<')?.0.to_owned())
    };
    let text = match (element("Code"), element("Message")) {
        (Some(code), Some(message)) => format!("{code}: {message}"),
        (Some(code), None) => code,
        _ => text,
    };
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(MAX_CAUSE_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

fn causes<'a>(error: &'a (dyn StdError + 'static)) -> impl Iterator<Item = &'a (dyn StdError + 'static)> {
    std::iter::successors(Some(error), |&e| e.source())
}

/// Returns whether a local bucket failed because the disk is full or the quota is exceeded.
pub fn is_disk_full(fault: &Fault) -> bool {
    has_io_cause(fault, [io::ErrorKind::StorageFull, io::ErrorKind::QuotaExceeded])
}

/// Returns whether a local bucket failed because of the permissions of its directory or a read-only mount.
pub fn is_read_only(fault: &Fault) -> bool {
    has_io_cause(fault, [io::ErrorKind::PermissionDenied, io::ErrorKind::ReadOnlyFilesystem])
}

fn has_io_cause(fault: &Fault, kinds: [io::ErrorKind; 2]) -> bool {
    causes(fault).any(|e| e.downcast_ref::<io::Error>().is_some_and(|e| kinds.contains(&e.kind())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn generic(source: impl Into<Box<dyn StdError + Send + Sync>>) -> Error {
        Error::Generic { store: "s", source: source.into() }
    }

    #[test]
    fn a_fault_has_the_root_cause() {
        let full = of(generic(io::Error::from_raw_os_error(28)), "put", "a/b");
        assert!(full.message.contains("\"a/b\"") && full.message.contains("No space left on device"), "{full}");
        assert!(!is_read_only(&full) && is_disk_full(&full) && is_disk_full(&Fault::unavailable("x").caused_by(full)));
        let denied = of(generic(io::Error::from_raw_os_error(13)), "put", "a/b");
        assert!(denied.message.contains("Permission denied") && !is_disk_full(&denied), "{denied}");
        assert!(is_read_only(&denied));
    }

    #[test]
    fn long_error_responses_are_shortened() {
        let xml = "status 503: <?xml version=\"1.0\"?>\n<Error><Code>SlowDown</Code><Message>Reduce your\n rate.</Message>\
                   <RequestId>1</RequestId></Error>";
        assert_eq!(cause(&generic(xml)), "SlowDown: Reduce your rate.");
        assert_eq!(cause(&generic("ä".repeat(1000))).chars().count(), MAX_CAUSE_CHARS + 1);
    }
}
