//! Lists objects and folders.
//!
//! A bucket with versioning passes the markers of deleted objects in a listing, and may return many empty pages. So each
//! page of a remote store is a request with its own timeout.

use flamestore_model::Fault;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt, TryStreamExt};
use object_store::list::PaginatedListOptions;
use object_store::path::{DELIMITER, Path};
use object_store::{Error, ListResult, ObjectMeta};

use super::{Bucket, Object};
use crate::observe::BucketOperation;
use crate::refusal;

impl Bucket {
    /// Lists all objects under a folder at any depth, in unspecified order. An empty name lists the whole bucket.
    pub fn list(&self, folder: &str) -> BoxStream<'static, Result<Object, Fault>> {
        self.list_after(folder, None)
    }

    /// Like [`Bucket::list`], but only the objects whose keys sort after `key`. A remote store skips the deleted objects
    /// before it.
    pub fn list_after(&self, folder: &str, key: Option<&str>) -> BoxStream<'static, Result<Object, Fault>> {
        let (path, after) = match (self.path(folder), key.map(|key| self.path(key)).transpose()) {
            (Ok(path), Ok(after)) => (path, after),
            (Err(fault), _) | (_, Err(fault)) => return stream::once(async { Err(fault) }).boxed(),
        };
        let options = PaginatedListOptions { offset: after.as_ref().map(Path::to_string), ..Default::default() };
        let objects = match self.pages(&path, options) {
            Some(pages) => pages.map_ok(|page| stream::iter(page.objects).map(Ok)).try_flatten().boxed(),
            None if self.is_remote() => self.list_at_once(path),
            None => self.store.list(Some(&path)),
        };
        let (this, name) = (self.clone(), folder.to_owned());
        // Reported as one call when the stream ends or is dropped.
        let watch = self.watch(BucketOperation::List, 0);
        // Some stores ignore the offset.
        let objects = objects.try_filter(move |meta| std::future::ready(Some(&meta.location) > after.as_ref()));
        let objects = objects.map(move |listed| {
            let _ = &watch;
            listed.map(|meta| this.object(meta)).map_err(|e| refusal::of(e, "list", &name))
        });
        objects.boxed()
    }

    /// Returns the sorted names of the direct subfolders, without slashes.
    pub fn list_dirs<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<String>, Fault>> {
        Box::pin(async move {
            let folders = self.list_one_level(folder, "list folders of", |page| page.common_prefixes).await?;
            let mut names: Vec<String> = folders.iter().filter_map(|p| p.filename().map(str::to_owned)).collect();
            names.sort();
            names.dedup();
            Ok(names)
        })
    }

    /// Returns the objects directly in a folder, in unspecified order.
    pub fn list_files<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<Object>, Fault>> {
        Box::pin(async move {
            let objects = self.list_one_level(folder, "list", |page| page.objects).await?;
            Ok(objects.into_iter().map(|meta| self.object(meta)).collect())
        })
    }

    async fn list_one_level<T>(
        &self,
        folder: &str,
        action: &'static str,
        of_page: fn(ListResult) -> Vec<T>,
    ) -> Result<Vec<T>, Fault> {
        let path = self.path(folder)?;
        let watch = self.watch(BucketOperation::List, 0);
        let _slot = self.slot().await;
        let options = PaginatedListOptions { delimiter: Some(DELIMITER.into()), ..Default::default() };
        let listed = match self.pages(&path, options) {
            Some(pages) => pages.map_ok(of_page).try_concat().await,
            None => self.send(|| self.store.list_with_delimiter(Some(&path))).await.map(of_page),
        };
        let listed = match listed {
            // A missing folder counts as empty.
            Err(Error::NotFound { .. }) => Ok(Vec::new()),
            listed => listed.map_err(|e| refusal::of(e, action, folder)),
        };
        watch.done(listed.is_err());
        listed
    }

    /// Lists a folder of a remote store that has no pages, as one request.
    fn list_at_once(&self, folder: Path) -> BoxStream<'static, Result<ObjectMeta, Error>> {
        let this = self.clone();
        let all = async move { this.send(|| this.store.list(Some(&folder)).try_collect::<Vec<_>>().boxed()).await };
        stream::once(all).map_ok(|objects| stream::iter(objects).map(Ok)).try_flatten().boxed()
    }

    /// Returns `None` if the store does not list in pages.
    fn pages(
        &self,
        folder: &Path,
        first: PaginatedListOptions,
    ) -> Option<BoxStream<'static, Result<ListResult, Error>>> {
        let prefix = (!folder.as_ref().is_empty()).then(|| format!("{folder}{DELIMITER}"));
        let start = (self.clone(), self.paginated.clone()?, prefix, Some(first));
        let pages = stream::try_unfold(start, |(this, store, prefix, options)| async move {
            let Some(options) = options else { return Ok(None) };
            let page = this.send(|| store.list_paginated(prefix.as_deref(), options.clone())).await?;
            let token = page.page_token.filter(|token| !token.is_empty());
            let next = token.map(|token| PaginatedListOptions { page_token: Some(token), ..options });
            Ok(Some((page.result, (this, store, prefix, next))))
        });
        Some(pages.boxed())
    }
}
