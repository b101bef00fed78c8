//! Ranks the results of a search.

pub fn score(words: u64) -> u64 {
    let title = work(words);
    let body = work(9 * words);
    title + body
}

fn work(rounds: u64) -> u64 {
    (0..rounds).map(|i| i % 7).sum()
}
