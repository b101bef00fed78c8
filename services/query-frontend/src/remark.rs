//! Writes a remark into a flame graph, for clients that show nothing else of an answer.

/// Renames the root, which has the first name. Some clients have their own name for it, so it also gets a child without width.
pub(crate) fn add(names: &mut Vec<String>, levels: &mut Vec<Vec<i64>>, remark: &str) {
    let Some(numbers_of_node) = levels.first().map(Vec::len) else { return };
    let root = std::mem::replace(&mut names[0], format!("total ({remark})"));
    // A function may have the same name as the root.
    let nodes = levels[1..].iter_mut().flat_map(|level| level.chunks_mut(numbers_of_node));
    let namesakes: Vec<&mut i64> = nodes.filter_map(|node| node.last_mut()).filter(|name| **name == 0).collect();
    if !namesakes.is_empty() {
        namesakes.into_iter().for_each(|name| *name = names.len() as i64);
        names.push(root);
    }
    if levels.len() == 1 {
        levels.push(Vec::new());
    }
    levels[1].extend(std::iter::repeat_n(0, numbers_of_node - 1).chain([names.len() as i64]));
    names.push(format!("[{remark}]"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remark_changes_no_value_and_no_function() {
        let mut names = vec!["total".to_owned(), "main".to_owned()];
        let mut levels = vec![vec![0, 5, 0, 0], vec![0, 5, 2, 1], vec![2, 3, 3, 0]];
        add(&mut names, &mut levels, "incomplete: lacks a block");
        assert_eq!(names, ["total (incomplete: lacks a block)", "main", "total", "[incomplete: lacks a block]"]);
        assert_eq!(levels, [vec![0, 5, 0, 0], vec![0, 5, 2, 1, 0, 0, 0, 3], vec![2, 3, 3, 2]]);
    }
}
