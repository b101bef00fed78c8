//! Wraps a store and injects errors, delays and wrong data, for tests.

use std::collections::HashMap;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_clock::{Rng, SeededRng};
use flamestore_objstore::BucketOperation;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, GetResultPayload, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    ObjectStoreExt, PutMode, PutMultipartOptions, PutOptions, PutPayload, PutResult, RenameOptions, Result,
};
use parking_lot::Mutex;

/// The fault that is injected into a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Pass,
    /// Fails without any effect.
    FailBefore,
    /// Executes the call but returns an error, as if the connection broke.
    FailAfter,
    /// Has no effect, and never returns.
    LoseRequest,
    /// Executes the call, and never returns.
    LoseResponse,
    /// Fails without any effect, with a throttling error.
    Throttle,
    /// Reads return truncated data without an error. Other calls pass.
    PartialRead,
    /// Reads return data with one flipped bit. Other calls pass.
    FlipBit,
    /// Listings return the result of the last listing with the same prefix. Other calls pass.
    StaleList,
}

type Rule = dyn Fn(BucketOperation, &Path) -> Verdict + Send + Sync;
type Delay = dyn Fn(BucketOperation, &Path) -> BoxFuture<'static, ()> + Send + Sync;

/// A store with injected faults.
#[derive(Clone)]
pub struct Faulty {
    inner: Arc<dyn ObjectStore>,
    rule: Arc<Rule>,
    delay: Option<Arc<Delay>>,
    stale: Arc<Stale>,
}

impl Faulty {
    /// Counts the listings that were outdated.
    #[must_use]
    pub fn counting_stale(mut self, struck: Arc<AtomicU64>) -> Self {
        self.stale = Arc::new(Stale { struck, ..Stale::default() });
        self
    }

    pub fn by_rule(
        inner: Arc<dyn ObjectStore>,
        rule: impl Fn(BucketOperation, &Path) -> Verdict + Send + Sync + 'static,
    ) -> Self {
        Faulty { inner, rule: Arc::new(rule), delay: None, stale: Arc::default() }
    }

    /// Injects random faults. The same seed and order of calls give the same faults. Rates are per thousand calls.
    pub fn seeded(inner: Arc<dyn ObjectStore>, seed: u64, before_permille: u64, after_permille: u64) -> Self {
        let rng = SeededRng::new(seed);
        Self::by_rule(inner, move |_, _| match rng.next_u64() % 1000 {
            x if x < before_permille => Verdict::FailBefore,
            x if x < before_permille + after_permille => Verdict::FailAfter,
            _ => Verdict::Pass,
        })
    }

    /// Awaits `delay` before every call.
    #[must_use]
    pub fn delayed(self, delay: impl Fn(BucketOperation) -> BoxFuture<'static, ()> + Send + Sync + 'static) -> Self {
        self.delayed_by_path(move |op, _| delay(op))
    }

    #[must_use]
    pub fn delayed_by_path(
        mut self,
        delay: impl Fn(BucketOperation, &Path) -> BoxFuture<'static, ()> + Send + Sync + 'static,
    ) -> Self {
        self.delay = Some(Arc::new(delay));
        self
    }

    async fn call<T: Send>(
        &self,
        op: BucketOperation,
        path: &Path,
        call: impl Future<Output = Result<T>> + Send,
    ) -> Result<T> {
        Ok(self.judged(op, path, call).await?.1)
    }

    /// Executes a call and returns the fault that the caller must apply to the result.
    async fn judged<T: Send>(
        &self,
        op: BucketOperation,
        path: &Path,
        call: impl Future<Output = Result<T>> + Send,
    ) -> Result<(Verdict, T)> {
        if let Some(delay) = &self.delay {
            delay(op, path).await;
        }
        let fail = |how: &str| {
            let source = format!("injected fault {how} {} {path}", op.as_str()).into();
            Err(Error::Generic { store: "faulty", source })
        };
        match (self.rule)(op, path) {
            Verdict::FailBefore => fail("before"),
            Verdict::FailAfter => {
                call.await?;
                fail("after")
            }
            Verdict::LoseRequest => std::future::pending().await,
            Verdict::LoseResponse => {
                drop(call.await);
                std::future::pending().await
            }
            Verdict::Throttle => fail("(too many requests) before"),
            lie => Ok((lie, call.await?)),
        }
    }
}

type Level = (Vec<Path>, Vec<ObjectMeta>);

/// The last results of listings by prefix.
#[derive(Default)]
struct Stale {
    objects: Mutex<HashMap<Path, Vec<ObjectMeta>>>,
    /// Folders and objects of one level.
    folders: Mutex<HashMap<Path, Level>>,
    struck: Arc<AtomicU64>,
}

impl Stale {
    fn differs(&self, differs: bool) {
        self.struck.fetch_add(u64::from(differs), Ordering::Relaxed);
    }
}

fn mangled(lie: Verdict, content: &Bytes) -> Bytes {
    match lie {
        Verdict::PartialRead => content.slice(..content.len() / 2),
        Verdict::FlipBit => {
            let mut content = content.to_vec();
            let middle = content.len() / 2;
            if let Some(byte) = content.get_mut(middle) {
                *byte ^= 0x10;
            }
            content.into()
        }
        _ => content.clone(),
    }
}

impl fmt::Debug for Faulty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Faulty({:?})", self.inner)
    }
}

impl fmt::Display for Faulty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Faulty({})", self.inner)
    }
}

#[async_trait]
impl ObjectStore for Faulty {
    async fn put_opts(&self, location: &Path, payload: PutPayload, opts: PutOptions) -> Result<PutResult> {
        let op = if matches!(opts.mode, PutMode::Create) { BucketOperation::PutCreate } else { BucketOperation::Put };
        self.call(op, location, self.inner.put_opts(location, payload, opts)).await
    }

    async fn put_multipart_opts(&self, location: &Path, opts: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        self.call(BucketOperation::Put, location, self.inner.put_multipart_opts(location, opts)).await
    }

    async fn get_opts(&self, location: &Path, options: GetOptions) -> Result<GetResult> {
        let op = match (&options.head, &options.range) {
            (true, _) => BucketOperation::Head,
            (_, Some(_)) => BucketOperation::GetRange,
            _ => BucketOperation::Get,
        };
        let (lie, answer) = self.judged(op, location, self.inner.get_opts(location, options)).await?;
        if op == BucketOperation::Head || !matches!(lie, Verdict::PartialRead | Verdict::FlipBit) {
            return Ok(answer);
        }
        let meta = answer.meta.clone();
        let range = answer.range.clone();
        let attributes = answer.attributes.clone();
        let extensions = answer.extensions.clone();
        let content = mangled(lie, &answer.bytes().await?);
        let payload = GetResultPayload::Stream(futures::stream::once(async { Ok(content) }).boxed());
        Ok(GetResult { payload, meta, range, attributes, extensions })
    }

    async fn get_ranges(&self, location: &Path, ranges: &[Range<u64>]) -> Result<Vec<Bytes>> {
        let (lie, answer) =
            self.judged(BucketOperation::GetRange, location, self.inner.get_ranges(location, ranges)).await?;
        Ok(answer.iter().map(|content| mangled(lie, content)).collect())
    }

    fn delete_stream(&self, locations: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        let this = self.clone();
        locations
            .then(move |location| {
                let this = this.clone();
                async move {
                    let location = location?;
                    this.call(BucketOperation::Delete, &location, this.inner.delete(&location)).await?;
                    Ok(location)
                }
            })
            .boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let this = self.clone();
        let prefix = prefix.cloned();
        async move {
            let path = prefix.clone().unwrap_or_default();
            let listed = match this.judged(BucketOperation::List, &path, async { Ok(()) }).await {
                Err(e) => Err(e),
                Ok((Verdict::StaleList, ())) => {
                    let shown = this.stale.objects.lock().get(&path).cloned().unwrap_or_default();
                    let there = this.inner.list(prefix.as_ref()).try_collect::<Vec<_>>().await;
                    there.map(|there| {
                        this.stale.differs(there != shown);
                        shown
                    })
                }
                Ok(_) => this.inner.list(prefix.as_ref()).try_collect::<Vec<_>>().await.inspect(|objects| {
                    this.stale.objects.lock().insert(path, objects.clone());
                }),
            };
            match listed {
                Ok(objects) => futures::stream::iter(objects.into_iter().map(Ok)).boxed(),
                Err(e) => futures::stream::once(async { Err(e) }).boxed(),
            }
        }
        .flatten_stream()
        .boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        let path = prefix.cloned().unwrap_or_default();
        let (lie, listed) = self.judged(BucketOperation::List, &path, self.inner.list_with_delimiter(prefix)).await?;
        if lie == Verdict::StaleList {
            let (common_prefixes, objects) = self.stale.folders.lock().get(&path).cloned().unwrap_or_default();
            self.stale.differs((&common_prefixes, &objects) != (&listed.common_prefixes, &listed.objects));
            return Ok(ListResult { common_prefixes, objects, ..listed });
        }
        self.stale.folders.lock().insert(path, (listed.common_prefixes.clone(), listed.objects.clone()));
        Ok(listed)
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.call(BucketOperation::Put, to, self.inner.copy_opts(from, to, options)).await
    }

    async fn rename_opts(&self, from: &Path, to: &Path, options: RenameOptions) -> Result<()> {
        self.call(BucketOperation::Rename, from, self.inner.rename_opts(from, to, options)).await
    }
}
