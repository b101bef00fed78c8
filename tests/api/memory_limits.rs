//! Asks every kind of request under small memory limits: each answer equals the unlimited one, or says that it does not.
//!
//! `MEMORY_LIMIT_ROUNDS=20` tries more limits.

use flamestore_clock::{Rng, SeededRng};
use flamestore_tests::Server;
use flamestore_tests::history::{END, FLAGS, Past};
use flamestore_tests::kinds;

/// The trees of both versions fit into this limit, but their comparison does not.
const ONLY_TREES_FIT_BYTES: u64 = 100_000;

#[test]
fn an_answer_under_a_memory_limit_is_exact_or_says_that_it_is_not() {
    let past = Past::start();
    let mut server = Server::start(&FLAGS);
    kinds::push_older(&past, &server.client());
    kinds::push_newer(&past, &server.client());
    past.push_each(&server.client(), "wide.cpu", "", END - 5..END, |minute| {
        (0..300).map(|n| format!("main;f{};g{n} {}\n", (n + minute) % 7, n + 1)).collect()
    });
    let all = [kinds::all(&past), kinds::costs(&past)].concat();
    let expected = kinds::answers(&all, &server.client()).unwrap();

    let rng = SeededRng::new(57);
    let mut exact = 0;
    let mut marked = 0;
    let rounds = std::env::var("MEMORY_LIMIT_ROUNDS").map_or(1, |text| text.parse().unwrap());
    let random = [11, 13, 15, 17].repeat(rounds).into_iter().map(|bits| (1 << bits) + rng.next_u64() % (3 << bits));
    for max_bytes in random.chain([ONLY_TREES_FIT_BYTES]) {
        let limit = format!("-querier.max-query-bytes={max_bytes}");
        server.stop();
        server.set_flags(FLAGS.iter().map(|flag| (*flag).to_owned()).chain([limit]).collect());
        server.start_again();
        for kind in &all {
            match kind.ask(&server.client()) {
                Ok(answer) if answer["partial"] == true => marked += 1,
                Ok(answer) => {
                    assert_eq!(answer, expected[kind.name], "{} with {max_bytes} bytes", kind.name);
                    exact += 1;
                }
                Err(why) => {
                    assert!(why.contains("max_query_bytes"), "{} with {max_bytes} bytes: {why}", kind.name);
                    marked += 1;
                }
            }
        }
    }
    assert!(exact > 0 && marked > 0, "{exact} exact and {marked} marked");
}
