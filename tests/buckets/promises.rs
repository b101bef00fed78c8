//! Tests that every object store provides the guarantees of a bucket, also if requests fail.

use std::time::Duration;

use flamestore_model::Kind;
use flamestore_objstore::remote::MAX_RETRIES;
use flamestore_objstore::{Bucket, Put, azure, gcs, s3, self_test};
use flamestore_objstore_testing::conformance;
use flamestore_tests::stores::{Azurite, BUCKET, Emulator, S3, StoreFaults};
use futures::TryStreamExt;

const NOTHING: flamestore_objstore::Environment<'static> = &|_| None;
const PREFIX: &str = "profiles/of us";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs versitygw"]
async fn s3_provides_all_guarantees() {
    let Some(server) = S3::start() else { return };
    conformance::run(&s3::open(&server.settings(), PREFIX, NOTHING).expect("a bucket")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: takes a minute; needs Node.js"]
async fn azure_provides_all_guarantees() {
    let Some(server) = Azurite::start() else { return };
    let settings = azure::AzureSettings {
        connection_string: server.connection_string(),
        container: BUCKET.into(),
        max_retries: MAX_RETRIES,
        ..azure::AzureSettings::default()
    };
    conformance::run(&azure::open(&settings, PREFIX, NOTHING).expect("a bucket")).await;
}

#[test]
fn gcs_provides_all_guarantees() {
    let server = Emulator::start(StoreFaults::default());
    let bucket = gcs::open(&server.gcs(), PREFIX, NOTHING).expect("a bucket");
    wait(conformance::run(&bucket));
    assert!(server.keys().is_empty());
}

#[test]
fn a_bucket_without_a_prefix_provides_all_guarantees() {
    let server = Emulator::start(StoreFaults::default());
    wait(conformance::run(&s3::open(&server.s3(), "", NOTHING).expect("a bucket")));
}

#[test]
fn throttled_requests_are_retried() {
    let server = Emulator::start(StoreFaults { throttles: 2, ..StoreFaults::default() });
    let bucket = gcs::open(&server.gcs(), "", NOTHING).expect("a bucket");
    assert_eq!(wait(bucket.put_create("k", "v".into())).expect("a put"), Put::Created);
    // Once the store has responded, the number of retries has no limit.
    server.set(StoreFaults { throttles: MAX_RETRIES as u32 + 1, ..StoreFaults::default() });
    assert_eq!(wait(bucket.get("k")).expect("a get"), "v");
}

#[test]
fn a_store_that_comes_up_during_the_self_test_passes_it() {
    let late = StoreFaults { throttles: MAX_RETRIES as u32 + 1, ..StoreFaults::default() };
    for faults in [late, StoreFaults { conflicts: 4, ..StoreFaults::default() }] {
        let server = Emulator::start(faults);
        wait(self_test::run(&s3::open(&server.s3(), "", NOTHING).expect("a bucket"), 7)).expect("the self-test");
    }
}

#[test]
fn uploads_get_checksums_if_the_store_asks_for_them() {
    let server = Emulator::start(StoreFaults { needs_checksums: true, ..StoreFaults::default() });
    wait(self_test::run(&s3::open(&server.s3(), "", NOTHING).expect("a bucket"), 7)).expect("the self-test");
}

#[test]
fn each_page_of_a_listing_is_a_request_with_its_own_timeout() {
    let server = Emulator::start(StoreFaults::default());
    let bucket = s3::open(&server.s3(), "", NOTHING).expect("a bucket");
    wait(bucket.put("a/k", "v".into())).expect("a put");
    server.set(StoreFaults { empty_pages: 50, hanging_pages: 1, ..StoreFaults::default() });
    assert_eq!(wait(bucket.list("a").try_collect::<Vec<_>>()).expect("a listing").len(), 1);
    assert_eq!(server.first_pages(), 1, "only the page without a response is sent again");
    server.set(StoreFaults { empty_pages: 50, ..StoreFaults::default() });
    assert_eq!(wait(bucket.list_dirs("")).expect("the folders"), ["a"]);
}

#[test]
fn a_create_is_repeated_after_a_conflict_without_an_object_but_not_for_ever() {
    let server = Emulator::start(StoreFaults { conflicts: u32::MAX, ..StoreFaults::default() });
    let bucket = s3::open(&server.s3(), "", NOTHING).expect("a bucket");
    let refused = wait(bucket.put_create("k", "v".into())).expect_err("the object was not written");
    assert_eq!(refused.kind, Kind::Unavailable, "{refused}");
    server.set(StoreFaults { conflicts: 2, ..StoreFaults::default() });
    assert_eq!(wait(bucket.put_create("k", "v".into())).expect("a put"), Put::Created);
    assert_eq!(wait(bucket.put_create("k", "w".into())).expect("a put"), Put::AlreadyExists);
}

#[test]
fn a_retried_create_recognises_its_own_object() {
    let server = Emulator::start(StoreFaults { loses_answers: 1, ..StoreFaults::default() });
    let bucket = s3::open(&server.s3(), "", NOTHING).expect("a bucket");
    wait(self_test::run(&bucket, 7)).expect("the self-test succeeds");
    let server = Emulator::start(StoreFaults { loses_answers: 1, ..StoreFaults::default() });
    let bucket = s3::open(&server.s3(), "", NOTHING).expect("a bucket");
    assert_eq!(wait(bucket.put_create("k", "v".into())).expect("a put"), Put::AlreadyExists);
    assert_eq!(wait(bucket.get("k")).expect("a get"), "v");
}

/// Runs a call whose first request gets no response. Fails if the call takes as long as the timeout of a request, two
/// minutes.
fn with_hanging_request<T>(server: &Emulator, call: impl Future<Output = T>) -> T {
    server.set(StoreFaults { hangs: 1, ..StoreFaults::default() });
    let answered = wait(async { tokio::time::timeout(Duration::from_secs(60), call).await });
    answered.expect("the request is retried")
}

#[test]
fn requests_without_a_response_are_retried() {
    let server = Emulator::start(StoreFaults::default());
    let bucket = s3::open(&server.s3(), "", NOTHING).expect("a bucket");
    assert_eq!(with_hanging_request(&server, bucket.put_create("a/k", "v".into())).expect("a put"), Put::Created);
    assert_eq!(with_hanging_request(&server, bucket.get("a/k")).expect("a get"), "v");
    assert_eq!(with_hanging_request(&server, bucket.get_range("a/k", 0..1)).expect("a range"), "v");
    assert!(with_hanging_request(&server, bucket.head("a/k")).expect("a look").is_some());
    let listed = with_hanging_request(&server, bucket.list("a").try_collect::<Vec<_>>());
    assert_eq!(listed.expect("a listing").len(), 1);
    assert_eq!(with_hanging_request(&server, bucket.list_dirs("")).expect("the folders"), ["a"]);
    with_hanging_request(&server, bucket.delete("a/k")).expect("a deletion");
    assert!(server.keys().is_empty());
}

#[test]
fn a_bucket_tells_whether_it_keeps_deleted_objects() {
    let server = Emulator::start(StoreFaults::default());
    let s3 = s3::open(&server.s3(), "", NOTHING).expect("a bucket");
    let gcs = gcs::open(&server.gcs(), "", NOTHING).expect("a bucket");
    assert_eq!(wait(s3.keeps_deleted()), None, "nothing was deleted yet");
    for keeps_deleted in [true, false] {
        server.set(StoreFaults { keeps_deleted, ..StoreFaults::default() });
        wait(s3.delete("k")).expect("a deletion");
        assert_eq!(wait(s3.keeps_deleted()), Some(keeps_deleted));
        assert_eq!(wait(gcs.keeps_deleted()), Some(keeps_deleted));
        assert_eq!([&s3, &gcs].map(|bucket| wait(bucket.bills_deleted()).is_some()), [keeps_deleted; 2]);
    }
    server.set(StoreFaults { has_cold_class: true, ..StoreFaults::default() });
    assert_eq!(wait(gcs.bills_deleted()), Some("the store bills a minimum storage duration"));
    server.set(StoreFaults { keeps_deleted: true, hides_settings: true, ..StoreFaults::default() });
    assert_eq!(wait(gcs.keeps_deleted()), None);
}

#[test]
fn concurrent_requests_are_limited() {
    let server = Emulator::start(StoreFaults::default());
    let bucket = gcs::open(&server.gcs(), "", NOTHING).expect("a bucket");
    wait(async {
        let puts = (0..500).map(|i| {
            let bucket: Bucket = bucket.clone();
            tokio::spawn(async move { bucket.put_create(&format!("k/{i}"), "v".into()).await })
        });
        for put in puts.collect::<Vec<_>>() {
            assert_eq!(put.await.expect("no panic").expect("a put"), Put::Created);
        }
    });
    assert_eq!(server.keys().len(), 500);
}

/// Runs a future. The tests are not async because the emulator has a runtime, which must not be dropped inside another
/// one.
pub(super) fn wait<T>(work: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime")
        .block_on(work)
}
