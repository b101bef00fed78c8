//! The sinks of recorded profiles: a server, or memory for `--output` and `--open`.

use std::sync::{Arc, Mutex, PoisonError};

use flamestore_model::TimeRange;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries, RawSample};
use flamestore_proto::types::v1::LabelPair;
use flamestore_record::{Recorded, RecordingSummary, Refusal, Sink, Stacks};

use super::kept::KeptProfiles;
use crate::client::Client;
use crate::failure::Exit;

/// The exit code of the last push that failed.
pub(super) type LastExit = Arc<Mutex<Option<Exit>>>;

/// The start of the error `too-many-series`. It concerns only one profile, which must not hold up the others.
const TOO_MANY_SERIES: &str = "maximum active series";

pub(crate) fn push_request(Recorded { id, labels, pprof }: &Recorded) -> PushRequest {
    let series = RawProfileSeries {
        labels: labels.iter().cloned().map(|(name, value)| LabelPair { name, value }).collect(),
        samples: vec![RawSample { raw_profile: pprof.clone().into(), id: id.clone() }],
        annotations: Vec::new(),
    };
    PushRequest { series: vec![series] }
}

pub(super) fn to_server(client: Client, last_exit: LastExit) -> Sink {
    Box::new(move |profile| {
        let pushed = client.call_once("push.v1.PusherService/Push", &push_request(profile));
        pushed.map_err(|(failure, is_temporary)| {
            *last_exit.lock().unwrap_or_else(PoisonError::into_inner) = Some(failure.exit);
            Refusal {
                is_temporary: is_temporary && !failure.message.contains(TOO_MANY_SERIES),
                message: failure.message,
            }
        })
    })
}

pub(super) fn to_memory(kept: KeptProfiles) -> Sink {
    Box::new(move |profile| {
        kept.add(profile).map_err(|fault| Refusal { message: fault.to_string(), is_temporary: false })
    })
}

/// Adds up the profiles of a recording. Clones share the sums.
#[derive(Clone, Default)]
pub(super) struct Summary(Arc<Mutex<RecordingSummary>>);

impl Summary {
    pub(super) fn add(&self, profile: &Recorded) {
        if let Ok(stacks) = Stacks::decode(&profile.pprof) {
            self.0.lock().unwrap_or_else(PoisonError::into_inner).add(&stacks);
        }
    }

    pub(super) fn lines(&self) -> Vec<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).lines()
    }

    pub(super) fn time(&self) -> Option<TimeRange> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).time
    }

    /// Returns a sink that also adds the profiles which another one has taken.
    pub(super) fn beside(&self, mut sink: Sink) -> Sink {
        let summary = self.clone();
        Box::new(move |profile| sink(profile).inspect(|()| summary.add(profile)))
    }
}
