//! The binary tree format.
//!
//! A node is, in pre-order:
//!
//! | bytes | what |
//! |---|---|
//! | uvarint | length of the name |
//! | … | the name |
//! | uvarint | self value |
//! | uvarint | number of children, which follow |
//!
//! The first node is the root. Its name is ignored, and its value is that of samples without a stack.

use flamestore_model::frame::synthetic;
use flamestore_model::{Fault, FaultId, Kind};

use crate::caps::{DecodeLimits, or_unlimited};
use crate::stacks::{NodeId, Stacks};
use crate::uvarint::Cursor;

/// Reads a tree. Bytes after it are ignored.
///
/// Errors: `Unprocessable` if the tree is incomplete, `Invalid` if a name or the number of children exceeds its limit.
pub(crate) fn read(body: &[u8], caps: &DecodeLimits, stacks: &mut Stacks) -> Result<(), Fault> {
    let mut cursor = Cursor::new(body, "tree");
    // The nodes from the root to the current one, and the number of remaining children of each.
    let (mut callers, mut open): (Vec<NodeId>, Vec<u64>) = (Vec::new(), Vec::new());
    let mut is_root = true;
    loop {
        let name = cursor.text()?;
        if name.len() > or_unlimited(caps.max_symbol_bytes) {
            return Err(Fault::unprocessable(format!(
                "tree: a name has {} bytes, more than max_profile_symbol_value_length {}",
                name.len(),
                caps.max_symbol_bytes
            )));
        }
        let self_value = cursor.number()?;
        let children = cursor.number()?;
        if children > or_unlimited(caps.max_samples) as u64 {
            return Err(Fault::over(
                FaultId::TooManySamples,
                format_args!("tree: a node has {children} children"),
                caps.max_samples,
            )
            .as_kind(Kind::Unprocessable));
        }
        let count = i64::try_from(self_value).unwrap_or(i64::MAX);
        if !is_root {
            let node = stacks.under(&callers, name);
            stacks.count(node, count);
            callers.push(node);
        } else if count > 0 {
            let node = stacks.under(&[], synthetic::NO_STACK.as_bytes());
            stacks.count(node, count);
        }
        is_root = false;
        open.push(children);
        while open.last().is_some_and(|left| *left == 0) {
            open.pop();
            callers.pop();
        }
        match open.last_mut() {
            Some(left) if !stacks.is_full() => *left -= 1,
            _ => return Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn folded(body: &[u8]) -> Result<Vec<(String, i64)>, Fault> {
        let caps = DecodeLimits { max_samples: 4, max_symbol_bytes: 3, ..DecodeLimits::default() };
        let mut stacks = Stacks::new(&caps, 1);
        read(body, &caps, &mut stacks)?;
        Ok(stacks.folded())
    }

    #[test]
    fn children_follow_their_parent() {
        let body = b"\x04\x00\x02\x01a\x01\x01\x01b\x02\x00\x01c\x03\x00behind";
        assert!(folded(body).is_err(), "the root's name is counted like any other");
        let body = b"\x00\x00\x02\x01a\x01\x01\x01b\x02\x00\x01c\x03\x00behind";
        let stacks = [("a", 1), ("a;b", 2), ("c", 3)].map(|(s, v)| (s.to_owned(), v));
        assert_eq!(folded(body).unwrap(), stacks);
    }

    #[test]
    fn a_truncated_tree_is_unprocessable() {
        let whole = b"\x00\x00\x01\x01a\x01\x00";
        assert_eq!(folded(whole).unwrap(), [("a".to_owned(), 1)]);
        for cut in 0..whole.len() {
            assert_eq!(folded(&whole[..cut]).unwrap_err().kind, flamestore_model::Kind::Unprocessable);
        }
    }

    #[test]
    fn long_names_and_too_many_children_are_rejected() {
        assert!(folded(b"\x00\x00\x01\x04abcd\x01\x00").unwrap_err().message.contains("symbol_value_length"));
        assert!(folded(b"\x00\x00\x05").unwrap_err().message.contains("children"));
    }

    proptest! {
        #[test]
        fn no_bytes_panic(body in proptest::collection::vec(0..6u8, 0..200)) {
            let _ = folded(&body);
        }
    }
}
