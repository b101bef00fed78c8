//! The limits of a tenant on its uploaded files.

use flamestore_limits::Limits;
use flamestore_model::{Fault, FaultId};
use flamestore_objstore::Object;

/// The files of a tenant in the bucket.
#[derive(Debug, Clone, Copy)]
pub(super) struct Usage {
    files: u64,
    bytes: u64,
}

impl Usage {
    pub(super) fn of(objects: &[Object]) -> Self {
        Usage { files: objects.len() as u64, bytes: objects.iter().map(|object| object.bytes).sum() }
    }

    /// Fails if another object of this size would exceed a limit.
    pub(super) fn check_room(self, bytes: u64, limits: &Limits) -> Result<(), Fault> {
        let (max_files, max_bytes) = (limits.max_adhoc_profiles, limits.max_adhoc_storage_bytes);
        if max_files > 0 && self.files >= max_files {
            let found = format_args!("there are {} ad hoc profiles", self.files);
            return Err(Fault::over(FaultId::TooManyAdHocProfiles, found, max_files));
        }
        if max_bytes > 0 && self.bytes + bytes > max_bytes {
            let found = format_args!("the ad hoc profiles take {} bytes, and this one needs {bytes}", self.bytes);
            return Err(Fault::over(FaultId::AdHocStorageFull, found, max_bytes));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_can_be_reached_exactly_and_zero_is_none() {
        let usage = Usage { files: 2, bytes: 70 };
        let refusal = |max_adhoc_profiles, max_adhoc_storage_bytes| {
            let limits = Limits { max_adhoc_profiles, max_adhoc_storage_bytes, ..Limits::default() };
            usage.check_room(30, &limits).err().map(|fault| fault.id)
        };
        assert_eq!(refusal(3, 100), None);
        assert_eq!(refusal(0, 0), None);
        assert_eq!(refusal(2, 100), Some(FaultId::TooManyAdHocProfiles));
        assert_eq!(refusal(3, 99), Some(FaultId::AdHocStorageFull));
    }
}
