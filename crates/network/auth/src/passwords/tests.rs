use futures::future::join_all;

use super::*;

/// A checker with one slot that records the order of its checks. The right password is `right`.
struct Recorded {
    passwords: Arc<Passwords>,
    checked: Arc<Mutex<Vec<String>>>,
    /// No check finishes while this is locked.
    gate: Arc<tokio::sync::Mutex<()>>,
}

/// The last byte of an address, a name and a password.
type Sent = (u8, &'static str, String);

impl Recorded {
    fn new() -> Self {
        let checked = Arc::new(Mutex::new(Vec::new()));
        let gate = Arc::new(tokio::sync::Mutex::new(()));
        let (log, opened) = (Arc::clone(&checked), Arc::clone(&gate));
        let verify = move |password: &[u8], _: &str| {
            drop(opened.blocking_lock());
            log.lock().push(String::from_utf8_lossy(password).into_owned());
            password == b"right"
        };
        Recorded { passwords: Passwords::with(1, Box::new(verify)).unwrap(), checked, gate }
    }

    /// Sends all at once. All wait for their turn before the first check finishes.
    async fn send(&self, all: impl IntoIterator<Item = Sent>) -> Vec<Result<bool, RefusalReason>> {
        let hash = &Arc::from("hash");
        let one = |(host, name, password): Sent| async move {
            let address = Some(IpAddr::from([10, 0, 0, host]));
            let attempt = Attempt { name, password: password.as_bytes(), hash, is_decoy: name == "unknown", address };
            self.passwords.check(attempt).await.map_err(|refusal| refusal.reason)
        };
        let mut checks: Vec<_> = all.into_iter().map(|sent| Box::pin(futures::future::maybe_done(one(sent)))).collect();
        let closed = self.gate.lock().await;
        for check in &mut checks {
            let _ = futures::poll!(tokio::task::unconstrained(check.as_mut()));
        }
        // The runtime has one thread, which starts tasks in order.
        tokio::spawn(async {}).await.unwrap();
        drop(closed);
        join_all(checks.iter_mut()).await;
        checks.iter_mut().map(|check| check.as_mut().take_output().unwrap()).collect()
    }

    fn checks_before_the_right_one(&self) -> usize {
        self.checked.lock().iter().position(|password| password == "right").unwrap()
    }
}

fn guesses(host: u8, name: &'static str, count: usize) -> impl Iterator<Item = Sent> {
    (0..count).map(move |i| (host, name, format!("guess {host} {i}")))
}

#[tokio::test]
async fn a_repeated_password_is_checked_once() {
    let recorded = Recorded::new();
    for _ in 0..2 {
        let wrong = (0..2000).map(|_| (1, "a", "wrong".to_owned()));
        let results = recorded.send(wrong.chain([(1, "a", "right".into()), (2, "a", "right".into())])).await;
        assert!(results[..2000].iter().all(|result| *result == Ok(false)));
        assert_eq!(results[2000..], [Ok(true); 2]);
    }
    assert_eq!(*recorded.checked.lock(), ["wrong", "right"]);
}

#[tokio::test]
async fn another_address_or_name_does_not_wait_behind_a_guesser() {
    for (host, name) in [(2, "a"), (1, "b")] {
        let recorded = Recorded::new();
        let results = recorded.send(guesses(1, "a", 40).chain([(host, name, "right".into())])).await;
        assert_eq!(results[..MAX_WAITING_PER_NAME], [Ok(false); MAX_WAITING_PER_NAME]);
        assert_eq!(results[MAX_WAITING_PER_NAME..40], [Err(RefusalReason::Busy); 8]);
        assert_eq!(results[40], Ok(true));
        assert_eq!(recorded.checks_before_the_right_one(), 1);
    }
}

#[tokio::test]
async fn a_crowded_queue_admits_a_new_address_and_is_empty_afterwards() {
    let recorded = Recorded::new();
    let names = ["a", "b", "c", "d", "e"];
    let flood = (1..=8).flat_map(|host| names.into_iter().flat_map(move |name| guesses(host, name, 32)));
    let results = recorded.send(flood.chain([(9, "a", "right".into())])).await;
    assert_eq!(results.last(), Some(&Ok(true)));
    // Four addresses have 128 checks each, and the other five have one.
    assert_eq!(recorded.checked.lock().len(), 4 * 128 + 5);
    assert_eq!(recorded.checks_before_the_right_one(), 8);
    let queue = recorded.passwords.queue.lock();
    assert!(queue.results.is_empty() && queue.lanes.is_empty());
}

#[tokio::test]
async fn a_decoy_is_checked_and_never_passes() {
    let recorded = Recorded::new();
    assert_eq!(recorded.send([(1, "a", "right".into()), (1, "unknown", "right".into())]).await, [Ok(true), Ok(false)]);
    assert_eq!(recorded.checked.lock().len(), 2);
}

#[test]
fn the_addresses_of_one_ipv6_network_are_one_caller() {
    let of = |text: &str| network(text.parse().unwrap()).to_string();
    assert_eq!(of("2001:db8:0:1:a:b:c:d"), "2001:db8:0:1::");
    assert_eq!(of("::ffff:10.0.0.7"), "10.0.0.7");
}
