//! Replays a real recording of each sender into one tenant, and asks each the same questions. See `senders/README.md`.

use flamestore_tests::Server;
use flamestore_tests::golden::TIMELESS;

use self::folder::Folder;
use self::pages::Pages;

mod advice;
mod as_files;
mod dashboard;
mod folder;
mod instances;
mod kinds;
mod pages;
mod replay;
mod table;
mod together;
mod totals;

/// The recordings keep their times, and arrive all at once.
const REPLAY: [&str; 3] = [
    "-validation.reject-newer-than=0",
    "-distributor.ingestion-rate-limit-mb=1000",
    "-distributor.ingestion-burst-size-mb=1000",
];

/// The error describes a wrong or refused answer.
type Checked = Result<(), String>;

fn faults_of(subject: &str, checks: Vec<Checked>) -> Vec<String> {
    checks.into_iter().filter_map(Result::err).map(|fault| format!("{subject}: {fault}")).collect()
}

fn check_folder(pages: &Pages, folder: &Folder) -> Vec<String> {
    let mut faults = faults_of(&folder.name, vec![advice::check_fleet(pages, &folder.services)]);
    for service in &folder.services {
        let mut checks = vec![
            totals::check_function(pages, service),
            totals::check_endpoints(pages, service),
            totals::check_words(pages, service),
            kinds::check(pages, folder, service, "self"),
            kinds::check(pages, folder, service, "total"),
            advice::check(pages, service),
            instances::check_steady(pages, service),
            instances::check_heaps(pages, service),
        ];
        checks.extend(service.totals.iter().map(|(word, sent)| totals::check(pages, service, word, *sent)));
        checks.extend(service.starts_ms.iter().map(|(word, ms)| instances::check_start(pages, service, word, *ms)));
        faults.extend(faults_of(&format!("{}, {}", folder.name, service.name), checks));
    }
    faults
}

#[test]
#[ignore = "long: takes a minute"]
fn a_profile_means_the_same_on_every_page_whoever_sent_it() {
    let server = Server::start(&[TIMELESS.as_slice(), REPLAY.as_slice()].concat());
    let client = server.client();
    let folders = Folder::read_all();
    let mut faults = Vec::new();
    for folder in &folders {
        let uploads = folder.uploads.iter().map(|upload| replay::send(&client, folder, upload));
        faults.extend(faults_of(&folder.name, uploads.collect()));
    }
    for folder in &folders {
        let pages = Pages { client: &client, from: folder.from, until: folder.until };
        faults.extend(check_folder(&pages, folder));
    }
    faults.extend(together::faults(&client, &folders));
    faults.extend(dashboard::faults(&client, &folders));
    for source in ["go-shop", "go-scrape"] {
        faults.extend(faults_of(source, vec![replay::send_source(&client, source)]));
    }
    faults.extend(table::faults(&client));
    assert!(faults.is_empty(), "{} faults:\n{}", faults.len(), faults.join("\n"));
}
