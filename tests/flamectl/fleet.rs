//! A server with pods that have sent one profile a minute.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;

use crate::flamectl::{Ran, run};

pub(crate) struct Fleet {
    pub(crate) server: Server,
    /// Minute 0, in seconds since the epoch.
    pub(crate) start: i64,
}

impl Fleet {
    pub(crate) fn start() -> Fleet {
        Fleet::start_with(&[])
    }

    pub(crate) fn start_with(flags: &[&str]) -> Fleet {
        let server = Server::start(&[&["-validation.reject-older-than=3h"], flags].concat());
        Fleet { server, start: SystemClock::default().now_millis() / 60_000 * 60 - 7200 }
    }

    /// Pushes the same folded stacks for each minute. `name` is as in `app.cpu{pod=a}`. A CPU sample is 10 ms.
    pub(crate) fn push(&self, name: &str, minutes: std::ops::Range<i64>, stacks: &str) {
        let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
        let client = self.server.client();
        for minute in minutes {
            let (from, until) = (self.time(minute), self.time(minute + 1));
            let path = format!("/ingest?name={name}&format=folded&from={from}&until={until}&sampleRate=100");
            let (status, text) = client.post(&path, "text/plain", &[], stacks.as_bytes()).expect("an answer");
            assert_eq!(status, 200, "{text}");
        }
    }

    /// Returns the start of a minute, in seconds since the epoch.
    pub(crate) fn time(&self, minute: i64) -> i64 {
        self.start + 60 * minute
    }

    /// Runs `flamectl` for a range of minutes.
    pub(crate) fn run(&self, minutes: std::ops::Range<i64>, args: &[&str]) -> Ran {
        let [from, until] = [minutes.start, minutes.end].map(|minute| self.time(minute).to_string());
        run(&self.server, &[args, &["--from", &from, "--until", &until]].concat())
    }
}

/// Returns the standard output with single spaces.
pub(crate) fn words(ran: &Ran) -> String {
    let line = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n";
    String::from_utf8_lossy(&ran.out).lines().map(line).collect()
}
