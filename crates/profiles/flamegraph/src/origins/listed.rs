//! Lists the origins of the functions of a tree, for a client that shows it.

use flamestore_model::frame::{CodeKind, OwnCode, shown_name};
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
        let mut node_of_name = vec![0; tree.names.len()];
        for (node, name) in (0..).zip(&tree.name).filter(|(node, _)| !tree.is_cut(*node)) {
            node_of_name[*name as usize] = node;
        }
        let nodes: HashMap<&str, u32> = node_of_name.into_iter().map(|node| (tree.name_of(node), node)).collect();
        let mut listed = Vec::new();
        for FunctionTableRow { name: text, total, .. } in FunctionTable::of(&tree).rows {
            let Some(origin) = nodes.get(&*text).and_then(|node| tree.origin(*node)) else { continue };
            let name = without_origin(&text);
            let looks_own = configured_origin(&text, own).kind == CodeKind::Own;
            listed.push(ListedOrigin {
                name: shown_name(name).into_owned(),
                kind: origin.kind,
                library: origin.library.clone(),
                file: origin.file.clone(),
                is_kind_inferred: looks_own && own.guesses(name, &origin.library),
                total,
            });
        }
        listed.sort_by_key(|origin| std::cmp::Reverse(origin.total));
        drop(nodes);
        (tree.with_plain_names(), listed)
    }
}
