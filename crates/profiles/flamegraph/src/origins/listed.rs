//! Lists the origins of the functions of a tree, for a client that shows it.

use std::borrow::Cow;

use flamestore_model::frame::{CodeKind, OwnCode, file_name, shown_name, split_line, without_position};
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use super::{LibraryTotals, configured_origin, without_origin};
use crate::functions::{FunctionTable, FunctionTableRow};
use crate::tree::Tree;

/// A name of a graph with one of its origins.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedOrigin {
    pub name: String,
    pub kind: CodeKind,
    pub library: String,
    pub file: String,
    pub is_kind_inferred: bool,
    pub total: i64,
}

impl Tree {
    /// Like [`Tree::with_origins`], and also lists the origins. Unlike the tree, the list tells siblings with one name apart.
    /// The largest totals come first.
    pub fn with_listed_origins(self, own: OwnCode<'_>) -> (Tree, Vec<ListedOrigin>) {
        let tree = self.with_decided_origins(own, &LibraryTotals::default());
        // Thousands of addresses in an interpreter have one shown name.
        let listed = tree.renamed(shown_with_origin).as_ref().unwrap_or(&tree).listed_origins(own);
        (tree.with_plain_names(), listed)
    }

    /// The origins must be decided, and still be in the names.
    fn listed_origins(&self, own: OwnCode<'_>) -> Vec<ListedOrigin> {
        let mut node_of_name = vec![0; self.names.len()];
        for (node, name) in (0..).zip(&self.name).filter(|(node, _)| !self.is_cut(*node)) {
            node_of_name[*name as usize] = node;
        }
        let nodes: HashMap<&str, u32> = node_of_name.into_iter().map(|node| (self.name_of(node), node)).collect();
        let mut listed = Vec::new();
        for FunctionTableRow { name: text, total, .. } in FunctionTable::of(self).rows {
            let Some(origin) = nodes.get(&*text).and_then(|node| self.origin(*node)) else { continue };
            let name = without_origin(&text);
            let looks_own = configured_origin(&text, own).kind == CodeKind::Own;
            // The path in a label is shorter than that of the profile.
            let stored = if origin.file.is_empty() { name } else { without_position(name) };
            listed.push(ListedOrigin {
                name: name.to_owned(),
                kind: origin.kind,
                library: origin.library.clone(),
                file: file_name(split_line(&origin.file).0).to_owned(),
                is_kind_inferred: looks_own && own.guesses(stored, &origin.library),
                total,
            });
        }
        listed.sort_by_key(|origin| std::cmp::Reverse(origin.total));
        listed
    }
}

/// Returns the [shown name](shown_name), followed by the origin of the stored one.
fn shown_with_origin(text: &str) -> Cow<'_, str> {
    let (name, origin) = text.split_at(without_origin(text).len());
    let shown = shown_name(name);
    if shown == name { Cow::Borrowed(text) } else { Cow::Owned(format!("{shown}{origin}")) }
}
