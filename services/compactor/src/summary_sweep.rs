//! Deletes expired summaries and the leftovers of interrupted ones, and repairs their list in the index.

use flamestore_block::Ulid;
use flamestore_block::meta::META_FILE;
use flamestore_block::summary::{Period, SummaryInfo, SummaryMeta, summary_folder};
use flamestore_index::{Index, Snapshot, View};
use flamestore_model::Fault;

use crate::run::Compactor;

impl Compactor {
    /// Returns the number of unlisted summaries that are too new to be deleted.
    pub(crate) async fn sweep_summaries(&self, index: &Index, view: &View) -> Result<usize, Fault> {
        let (tenant, ages) = (index.tenant(), self.ages(index.tenant(), &view.snapshot));
        let (now_ms, delay_ms) =
            (self.admin.deletion_clock.now_millis(), self.config.admin.deletion_delay.as_millis() as i64);
        // A wrong clock or setting can be corrected within the delay.
        let expired_ms =
            |info: &SummaryInfo| ages.is_expired(info.window()).then(|| info.expired_ms.unwrap_or(now_ms).min(now_ms));
        let (mut dropped, mut adopted, mut unlisted) = (Vec::new(), Vec::new(), Vec::new());
        for period in Period::ALL {
            let names = self.bucket.list_dirs(&format!("{tenant}/{}", period.folder())).await?;
            let mut folders: Vec<Ulid> = names.iter().filter_map(|name| Ulid::parse(name)).collect();
            folders.sort_unstable();
            let listed: Vec<&SummaryInfo> = view.snapshot.summaries.iter().filter(|it| it.period == period).collect();
            for info in &listed {
                let meta_key = || format!("{}/{META_FILE}", summary_folder(tenant, period, info.ulid));
                let is_unseen = !info.is_empty && folders.binary_search(&info.ulid).is_err();
                if expired_ms(info).is_some_and(|ms| ms.saturating_add(delay_ms) <= now_ms)
                    || (is_unseen && self.bucket.head(&meta_key()).await?.is_none())
                {
                    dropped.push((*info).clone());
                }
            }
            for ulid in folders.into_iter().filter(|ulid| listed.binary_search_by_key(ulid, |info| info.ulid).is_err())
            {
                // An index that was rebuilt, or written by version 0.2, has lost the summaries of times without profiles.
                let (window, folder) = (period.window_of(ulid), summary_folder(tenant, period, ulid));
                let is_lost = period == Period::Hour
                    && ages.is_final(window)
                    && listed.binary_search_by_key(&ulid.unix_ms(), |info| info.ulid.unix_ms()).is_err();
                match if is_lost { Some(SummaryMeta::read(&self.bucket, &folder).await) } else { None } {
                    Some(Ok(meta)) => adopted.push(meta.summary),
                    Some(Err(fault)) if !fault.is_data_loss() => return Err(fault),
                    _ => unlisted.push(folder),
                }
            }
        }
        let edit = |snapshot: &mut Snapshot| {
            snapshot.summaries.retain(|info| dropped.iter().all(|gone| gone.ulid != info.ulid));
            snapshot.summaries.iter_mut().for_each(|info| info.expired_ms = expired_ms(info));
            adopted.iter().for_each(|info| snapshot.adopt_summary(info));
            Ok(())
        };
        let has_new_marks = view.snapshot.summaries.iter().any(|info| info.expired_ms != expired_ms(info));
        if has_new_marks || !dropped.is_empty() || !adopted.is_empty() {
            self.admin.edit(index, view, edit).await?;
        }
        for info in dropped.iter().filter(|info| !info.is_empty) {
            self.delete_folder(&summary_folder(tenant, info.period, info.ulid), || {}).await?;
        }
        let mut kept = 0;
        for folder in &unlisted {
            match self.is_abandoned(index, folder).await? {
                true => self.delete_folder(folder, || {}).await?,
                false => kept += 1,
            }
        }
        Ok(kept)
    }

    /// Returns whether no compactor may still list a summary.
    async fn is_abandoned(&self, index: &Index, folder: &str) -> Result<bool, Fault> {
        let delay = self.upload_delay(index.tenant()).await.as_millis() as i64;
        let written_ms = self.last_written_in(folder).await?;
        if written_ms.is_some_and(|ms| ms.saturating_add(delay) >= self.admin.deletion_clock.now_millis()) {
            return Ok(false);
        }
        let is_it = |info: &SummaryInfo| summary_folder(index.tenant(), info.period, info.ulid) == folder;
        Ok(index.latest().await?.snapshot.is_ok_and(|latest| !latest.summaries.iter().any(is_it)))
    }
}
