//! Small JSON documents of a tenant in the bucket. Several processes can change them concurrently. A checksum detects
//! damage.
//!
//! Each change writes a new version, `<folder>/<name>.<number>.json`, with a create-only PUT. If another process has
//! already written that version, the change is applied again to the newer content. `<folder>/<name>.json` is version 0.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use bytes::Bytes;
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use futures::TryStreamExt;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::{Bucket, Put, sealed};

const VERSION: u32 = 1;
/// Number of old versions that are kept for readers that have just listed them.
const KEEP_VERSIONS: usize = 8;
/// Versions younger than this are kept too. A delayed writer must not create a version with a number that was already
/// used, and no request takes this long.
const KEEP_MS: i64 = 3_600_000;
/// Maximum number of attempts if other processes change the document concurrently.
const MAX_TRIES: usize = 32;
/// Minimum size of a version for a [`WriteLimit`], which so bounds the number of versions too.
const MIN_COUNTED_BYTES: u64 = 64 << 10;

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    version: u32,
    value: T,
}

/// Locks for the changes of one process. Without them, concurrent changes of a document would conflict in the bucket,
/// and each conflict costs several requests. Tenants share locks, so that their number is bounded.
#[derive(Default)]
pub struct EditLocks([Mutex<()>; 32]);

impl EditLocks {
    /// Returns the lock of a tenant.
    pub fn of(&self, tenant: &TenantId) -> &Mutex<()> {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(tenant);
        &self.0[hash as usize % self.0.len()]
    }
}

/// One document of a tenant.
pub struct Document<'a> {
    pub bucket: &'a Bucket,
    pub locks: &'a EditLocks,
    pub tenant: &'a TenantId,
    /// Returns the folder of the versions, such as [`settings_folder`].
    pub folder: fn(&TenantId) -> String,
    /// Name of the objects, without number and extension.
    pub name: &'static str,
    /// Description for error messages.
    pub what: &'static str,
}

/// The folder of the settings, rules and findings of a tenant.
pub fn settings_folder(tenant: &TenantId) -> String {
    format!("{tenant}/settings")
}

/// The content of a document with the number of its version, which is 0 if there is none.
#[derive(Debug)]
pub struct Numbered<T> {
    pub value: T,
    pub number: u64,
}

/// The bound of the versions of a document. They stay in the bucket for an hour, and each has the whole content.
#[derive(Debug, Clone, Copy)]
pub struct WriteLimit {
    /// 0 means no limit.
    pub bytes_per_hour: u64,
    pub now_ms: i64,
}

/// A version of a document. Number 0 is the object without a number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Version {
    number: u64,
    modified_ms: i64,
    bytes: u64,
}

impl Document<'_> {
    fn folder(&self) -> String {
        (self.folder)(self.tenant)
    }

    fn key(&self, number: u64) -> String {
        match number {
            0 => format!("{}/{}.json", self.folder(), self.name),
            _ => format!("{}/{}.{number:020}.json", self.folder(), self.name),
        }
    }

    /// Lists the versions, the oldest first.
    async fn versions(&self) -> Result<Vec<Version>, Fault> {
        let mut found = Vec::new();
        let mut listed = self.bucket.list(&self.folder());
        while let Some(object) = listed.try_next().await? {
            let name = object.key.rsplit('/').next().and_then(|name| name.strip_suffix(".json")).unwrap_or_default();
            let number = match name.strip_prefix(self.name) {
                Some("") => Some(0),
                Some(rest) => rest.strip_prefix('.').filter(|n| n.len() == 20).and_then(|n| n.parse().ok()),
                None => None,
            };
            found.extend(number.map(|number| Version { number, modified_ms: object.modified_ms, bytes: object.bytes }));
        }
        found.sort_unstable();
        Ok(found)
    }

    /// Reads the newest version. Returns an empty document if there is none.
    pub async fn read<T: DeserializeOwned + Default>(&self) -> Result<T, Fault> {
        Ok(self.latest().await?.0)
    }

    /// Like [`Document::read`], for readers that keep the content.
    pub async fn read_numbered<T: DeserializeOwned + Default>(&self) -> Result<Numbered<T>, Fault> {
        let (value, versions) = self.latest().await?;
        Ok(Numbered { value, number: versions.last().map_or(0, |newest| newest.number) })
    }

    /// Checks for a change with one request. `number` must have been the newest version less than an hour ago, because
    /// its successor may have been deleted otherwise.
    pub async fn has_changed_since(&self, number: u64) -> Result<bool, Fault> {
        Ok(self.bucket.head(&self.key(number + 1)).await?.is_some())
    }

    async fn latest<T: DeserializeOwned + Default>(&self) -> Result<(T, Vec<Version>), Fault> {
        for _ in 0..MAX_TRIES {
            let versions = self.versions().await?;
            let Some(newest) = versions.last() else { return Ok((T::default(), versions)) };
            // If the version is missing, another process deleted it after the listing.
            if let Some(value) = self.read_version(newest.number).await? {
                return Ok((value, versions));
            }
        }
        Err(self.busy())
    }

    async fn read_version<T: DeserializeOwned>(&self, number: u64) -> Result<Option<T>, Fault> {
        let key = self.key(number);
        let json = match self.bucket.get(&key).await {
            Ok(json) => json,
            Err(fault) if fault.kind == Kind::NotFound => return Ok(None),
            Err(fault) => return Err(fault),
        };
        of_json(&json).map(Some).map_err(|cause| {
            let fault = Fault::corrupt(format!("cannot read {} in {key}", self.what)).caused_by(cause);
            self.bucket.damaged(&key, &fault);
            fault
        })
    }

    /// Changes the document. After a conflict, calls `change` again with the newer content. Writes nothing if `change`
    /// fails or leaves the content unchanged.
    pub async fn edit<T, R>(&self, change: impl FnMut(&mut T) -> Result<R, Fault>) -> Result<R, Fault>
    where
        T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
    {
        self.edit_within(WriteLimit { bytes_per_hour: 0, now_ms: 0 }, change).await
    }

    /// Like [`Document::edit`], but fails if the versions of the last hour have reached the limit.
    pub async fn edit_within<T, R>(
        &self,
        limit: WriteLimit,
        change: impl FnMut(&mut T) -> Result<R, Fault>,
    ) -> Result<R, Fault>
    where
        T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
    {
        Ok(self.edit_numbered(limit, change).await?.0)
    }

    /// Like [`Document::edit_within`], and also returns the new content.
    pub async fn edit_numbered<T, R>(
        &self,
        limit: WriteLimit,
        mut change: impl FnMut(&mut T) -> Result<R, Fault>,
    ) -> Result<(R, Numbered<T>), Fault>
    where
        T: Serialize + DeserializeOwned + Default + Clone + PartialEq,
    {
        let _one_at_a_time = self.locks.of(self.tenant).lock().await;
        for _ in 0..MAX_TRIES {
            let (before, versions) = self.latest::<T>().await?;
            let mut value = before.clone();
            let answer = change(&mut value)?;
            let number = versions.last().map_or(0, |newest| newest.number);
            if value == before {
                return Ok((answer, Numbered { value, number }));
            }
            self.check(limit, &versions)?;
            let next = number + 1;
            let json = serde_json::to_vec(&Stored { version: VERSION, value: &value });
            let json =
                json.map_err(|e| Fault::internal(format!("cannot encode {} as JSON", self.what)).caused_by(e))?;
            let key = self.key(next);
            let json = Bytes::from(sealed::seal(json));
            let created = match self.bucket.put_create(&key, json.clone()).await? {
                Put::Created => true,
                // If the PUT was retried, the object can be that of the first attempt.
                Put::AlreadyExists => self.bucket.get(&key).await.is_ok_and(|written| written == json),
            };
            if created {
                self.trim(&versions).await;
                return Ok((answer, Numbered { value, number: next }));
            }
        }
        Err(self.busy())
    }

    /// Deletes all versions, the oldest first, so that no reader finds an outdated one.
    pub async fn delete(&self) -> Result<(), Fault> {
        self.delete_except(0).await
    }

    /// Deletes all versions but the newest one.
    pub async fn delete_outdated(&self) -> Result<(), Fault> {
        self.delete_except(1).await
    }

    async fn delete_except(&self, newest: usize) -> Result<(), Fault> {
        let _one_at_a_time = self.locks.of(self.tenant).lock().await;
        for version in self.versions().await?.iter().rev().skip(newest).rev() {
            self.bucket.delete(&self.key(version.number)).await?;
        }
        Ok(())
    }

    fn check(&self, limit: WriteLimit, versions: &[Version]) -> Result<(), Fault> {
        // Versions far in the future were written with a wrong clock.
        let recent = versions.iter().filter(|version| (limit.now_ms - version.modified_ms).abs() < KEEP_MS);
        let written: u64 = recent.map(|version| version.bytes.max(MIN_COUNTED_BYTES)).sum();
        if limit.bytes_per_hour > 0 && written >= limit.bytes_per_hour {
            let found = format_args!("the changes of {} in the last hour count as {written} bytes", self.what);
            return Err(Fault::over(FaultId::TooManyChanges, found, limit.bytes_per_hour));
        }
        Ok(())
    }

    /// Deletes old versions without a change, for documents that may stay unchanged after many changes.
    pub async fn delete_old_versions(&self, now_ms: i64) -> Result<(), Fault> {
        self.trim_at(&self.versions().await?, now_ms).await;
        Ok(())
    }

    /// Deletes old versions. The next change deletes those that could not be deleted.
    async fn trim(&self, versions: &[Version]) {
        if let Some(newest) = versions.last() {
            self.trim_at(versions, newest.modified_ms).await;
        }
    }

    async fn trim_at(&self, versions: &[Version], now_ms: i64) {
        let old = versions.len().saturating_sub(KEEP_VERSIONS - 1);
        for version in versions.iter().take(old).filter(|v| v.modified_ms < now_ms - KEEP_MS) {
            if let Err(fault) = self.bucket.delete(&self.key(version.number)).await {
                tracing::warn!(%fault, "cannot delete an old version of {}; the next change will retry", self.what);
                return;
            }
        }
    }

    fn busy(&self) -> Fault {
        Fault::unavailable(format!("too many concurrent changes of {}: try again in a moment", self.what))
    }
}

/// Decodes a document. Old documents have no checksum and consist only of the value.
fn of_json<T: DeserializeOwned>(json: &[u8]) -> Result<T, Fault> {
    sealed::check(json)?;
    let refuse = |e| Fault::corrupt("it is not a JSON document of this program").caused_by(e);
    match serde_json::from_slice::<Stored<T>>(json) {
        Ok(stored) if stored.version <= VERSION => Ok(stored.value),
        Ok(stored) => Err(Fault::corrupt(format!(
            "it has format version {}, but this program supports {VERSION}",
            stored.version
        ))),
        Err(_) => serde_json::from_slice(json).map_err(refuse),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

    use flamestore_objstore_testing::{BucketOperation, Faulty, Verdict};

    use super::*;

    type Map = BTreeMap<String, String>;

    fn tenant() -> TenantId {
        TenantId::parse("t").unwrap()
    }

    fn document<'a>(bucket: &'a Bucket, locks: &'a EditLocks, tenant: &'a TenantId) -> Document<'a> {
        Document { bucket, locks, tenant, folder: settings_folder, name: "notes", what: "the notes" }
    }

    async fn set(document: &Document<'_>, key: &str, value: &str) -> Result<(), Fault> {
        let change = |map: &mut Map| {
            map.insert(key.to_owned(), value.to_owned());
            Ok(())
        };
        document.edit(change).await
    }

    #[tokio::test]
    async fn damage_is_reported_or_changes_nothing() {
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = tenant();
        let document = document(&bucket, &locks, &tenant);
        assert_eq!(document.read::<Map>().await.unwrap(), Map::new());
        set(&document, "version", "x").await.unwrap();
        let map = document.read::<Map>().await.unwrap();
        let key = document.key(1);
        let bytes = bucket.get(&key).await.unwrap();
        let mut told = 0;
        for at in 0..bytes.len() {
            let mut broken = bytes.to_vec();
            broken[at] ^= 1;
            bucket.put(&key, broken.into()).await.unwrap();
            match document.read::<Map>().await {
                Ok(read) => assert_eq!(read, map, "byte {at}"),
                Err(fault) => {
                    assert!(fault.kind == Kind::Corrupt && fault.message.contains(&key), "{fault}");
                    told += 1;
                }
            }
        }
        assert!(told > bytes.len() - 20, "{told} of {}", bytes.len());
    }

    #[tokio::test]
    async fn documents_without_number_or_checksum_are_read_and_changed() {
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = tenant();
        let document = document(&bucket, &locks, &tenant);
        bucket.put("t/settings/notes.json", br#"{"a":"b"}"#.as_slice().into()).await.unwrap();
        bucket.put("t/settings/notes-of-others.json", b"?".as_slice().into()).await.unwrap();
        assert_eq!(document.read::<Map>().await.unwrap()["a"], "b");
        set(&document, "c", "d").await.unwrap();
        assert_eq!(document.read::<Map>().await.unwrap().len(), 2);
    }

    #[tokio::test]
    async fn concurrent_changes_of_several_processes_are_all_kept() {
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = tenant();
        let writes = (0..20).map(|i| {
            let bucket = &bucket;
            let tenant = &tenant;
            async move { set(&document(bucket, &EditLocks::default(), tenant), &format!("k{i}"), "v").await }
        });
        for written in futures::future::join_all(writes).await {
            written.unwrap();
        }
        assert_eq!(document(&bucket, &locks, &tenant).read::<Map>().await.unwrap().len(), 20);
    }

    #[tokio::test]
    async fn concurrent_changes_of_one_process_need_one_put_each() {
        let puts = Arc::new(AtomicUsize::new(0));
        let counted = puts.clone();
        let rule = move |op: BucketOperation, _: &_| {
            counted.fetch_add(usize::from(matches!(op, BucketOperation::PutCreate)), SeqCst);
            Verdict::Pass
        };
        let bucket = Bucket::in_memory().through(|store| Arc::new(Faulty::by_rule(store, rule)));
        let locks = EditLocks::default();
        let tenant = tenant();
        let document = document(&bucket, &locks, &tenant);
        let names: Vec<String> = (0..20).map(|i| format!("k{i}")).collect();
        futures::future::try_join_all(names.iter().map(|name| set(&document, name, "v"))).await.unwrap();
        assert_eq!((document.read::<Map>().await.unwrap().len(), puts.load(SeqCst)), (20, 20));
    }

    #[tokio::test]
    async fn failed_and_empty_changes_write_nothing() {
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = tenant();
        let reads_only = |op: BucketOperation, _: &_| match op {
            BucketOperation::Put | BucketOperation::PutCreate => Verdict::FailBefore,
            _ => Verdict::Pass,
        };
        let bucket = bucket.through(|store| Arc::new(Faulty::by_rule(store, reads_only)));
        let document = document(&bucket, &locks, &tenant);
        document.edit(|_: &mut Map| Ok(())).await.unwrap();
        let refused = document.edit(|_: &mut Map| Err::<(), _>(Fault::invalid("no"))).await;
        assert_eq!(refused.unwrap_err().kind, Kind::Invalid);
        assert_eq!(set(&document, "a", "b").await.unwrap_err().kind, Kind::Unavailable);
    }

    #[tokio::test]
    async fn the_bytes_written_in_an_hour_are_limited() {
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = tenant();
        let document = document(&bucket, &locks, &tenant);
        set(&document, "large", &"x".repeat(100 << 10)).await.unwrap();
        let written_ms = document.versions().await.unwrap()[0].modified_ms;
        let add = async |key: &str, now_ms| {
            let limit = WriteLimit { bytes_per_hour: 200 << 10, now_ms };
            document.edit_within(limit, |map: &mut Map| Ok(map.insert(key.to_owned(), String::new()))).await
        };
        add("second", written_ms).await.unwrap();
        assert_eq!(add("third", written_ms).await.unwrap_err().id, FaultId::TooManyChanges);
        add("second", written_ms).await.expect("an unchanged document is not written");
        assert_eq!(document.read::<Map>().await.unwrap().len(), 2);
        add("third", written_ms + KEEP_MS).await.expect("the first version no longer counts");
    }

    #[tokio::test]
    async fn only_old_versions_are_deleted() {
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = tenant();
        let document = document(&bucket, &locks, &tenant);
        for i in 0..20 {
            set(&document, "k", &i.to_string()).await.unwrap();
        }
        let mut versions = document.versions().await.unwrap();
        assert_eq!(versions.len(), 20, "no version is old enough to be deleted");
        versions[..15].iter_mut().for_each(|v| v.modified_ms -= 2 * KEEP_MS);
        document.trim(&versions).await;
        assert_eq!(document.versions().await.unwrap().len(), KEEP_VERSIONS - 1);
        assert_eq!(document.read::<Map>().await.unwrap()["k"], "19");
    }
}
