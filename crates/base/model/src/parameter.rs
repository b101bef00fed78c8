//! Names of URL parameters.

/// Returns a name in the spelling that `max-nodes`, `max_nodes` and `maxNodes` have in common. Clients and people write
/// the same parameter in different ways.
pub fn spelling(name: &str) -> String {
    name.chars().filter(|c| !matches!(c, '-' | '_')).map(|c| c.to_ascii_lowercase()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_name_are_equal() {
        for name in ["max-nodes", "max_nodes", "maxNodes", "MAXNODES"] {
            assert_eq!(spelling(name), "maxnodes");
        }
    }
}
