//! Measures appends with known and with new symbols.

#[path = "go_like.rs"]
mod go_like;

use divan::Bencher;
use divan::counter::ItemsCount;
use flamestore_head::DatasetHead;
use flamestore_model::ProfileId;
use go_like::{Rng, SAMPLES, Service, series};

fn main() {
    divan::main();
}

/// Number of profiles. They fit in the CPU cache, like a profile that was just decoded.
const PROFILES: usize = 16;

/// Appends a profile whose stacks are all known.
#[divan::bench(args = [(2_000, 2), (2_000, 4), (20_000, 2), (20_000, 4)])]
fn warm(bencher: Bencher<'_, '_>, (stacks, types): (usize, usize)) {
    let service = Service::new(stacks);
    let mut rng = Rng(1);
    let profiles: Vec<_> = (0..PROFILES).map(|_| service.profile(&mut rng, types)).collect();
    let stored = series(0, types);
    let some = &profiles[0].profile;
    let (locations, functions) = (some.locations.len(), some.functions.len());
    assert!(
        (400..800).contains(&locations) && (300..600).contains(&functions),
        "{locations} of {functions}: not Go-like"
    );
    let mut head = DatasetHead::new("checkout");
    for p in (0..stacks * 8 / SAMPLES).map(|_| service.profile(&mut rng, types)).chain(profiles.iter().cloned()) {
        head.append(&p, 0, ProfileId::default(), &stored).expect("the append succeeds");
    }
    let mut next = 0;
    bencher.counter(ItemsCount::new(SAMPLES)).bench_local(|| {
        next += 1;
        head.append(&profiles[next % PROFILES], next as i64, ProfileId::default(), &stored)
            .expect("the append succeeds")
    });
}

/// Appends the first profile of a service.
#[divan::bench(args = [2, 4])]
fn first(bencher: Bencher<'_, '_>, types: usize) {
    let profile = Service::new(2_000).profile(&mut Rng(1), types);
    let stored = series(0, types);
    bencher.counter(ItemsCount::new(SAMPLES)).with_inputs(|| DatasetHead::new("checkout")).bench_local_values(
        |mut head| {
            head.append(&profile, 0, ProfileId::default(), &stored).expect("the append succeeds");
            head
        },
    );
}
