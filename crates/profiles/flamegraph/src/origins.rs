//! The origin of each node of a tree: its library and its kind of code. See ADR 37.
//!
//! Only heads and blocks know source files and binaries. If a query asks for origins, they append one to each name
//! ([`NamesWithOrigins`]). Merges, caches and transfers treat these longer names as text. [`Tree::with_origins`] ends that.

mod labelled;
mod leaves;
mod listed;
mod names;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use flamestore_model::frame::{CodeKind, CodeOrigin, Frame, OwnCode, is_anonymous, is_defer_wrapper};
use hashbrown::HashMap;

use crate::tree::Tree;
pub use labelled::TreeLabels;
pub use leaves::LeafFunction;
pub use listed::ListedOrigin;
pub(crate) use names::profiled_program;
pub use names::{NamesWithOrigins, may_need_files, stacks_with_value};

/// Precedes each field of an origin in a name.
const SEPARATOR: char = '\0';
const KINDS: [CodeKind; 5] =
    [CodeKind::Runtime, CodeKind::StandardLibrary, CodeKind::Dependency, CodeKind::Own, CodeKind::Unknown];

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct FrameOrigin {
    pub kind: CodeKind,
    pub library: String,
    /// See [`Frame::stable_file`].
    pub file: String,
}

impl FrameOrigin {
    /// Returns what a frame tells without the settings of its tenant.
    pub fn from_frame(frame: Frame<'_>, service: &str) -> Self {
        let CodeOrigin { library, kind } = frame.origin(OwnCode { prefixes: &[], service });
        FrameOrigin { kind, library, file: frame.stable_file() }
    }

    /// Returns the name that a frame has in a tree until [`Tree::with_origins`].
    pub fn appended_to(&self, name: &str) -> String {
        let [library, file] = [&self.library, &self.file].map(|text| text.replace(SEPARATOR, "\u{fffd}"));
        format!("{name}{SEPARATOR}{}{SEPARATOR}{library}{SEPARATOR}{file}", self.kind.words())
    }
}

/// The parts of a name with an origin.
struct SplitName<'a> {
    name: &'a str,
    kind: CodeKind,
    library: &'a str,
    file: &'a str,
}

impl<'a> SplitName<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        let (rest, file) = text.rsplit_once(SEPARATOR)?;
        let (rest, library) = rest.rsplit_once(SEPARATOR)?;
        let (name, words) = rest.rsplit_once(SEPARATOR)?;
        let kind = KINDS.into_iter().find(|kind| kind.words() == words)?;
        Some(SplitName { name, kind, library, file })
    }
}

fn without_origin(text: &str) -> &str {
    SplitName::parse(text).map_or(text, |split| split.name)
}

/// Returns the origin in a name, with the prefixes of the tenant applied.
fn configured_origin(text: &str, own: OwnCode<'_>) -> FrameOrigin {
    let origin = match SplitName::parse(text) {
        Some(SplitName { kind, library, file, .. }) => {
            FrameOrigin { kind, library: library.to_owned(), file: file.to_owned() }
        }
        None => FrameOrigin::from_frame(Frame { name: text, ..Frame::default() }, own.service),
    };
    FrameOrigin { kind: own.configured(&origin.library, origin.kind), ..origin }
}

/// Both are empty in a tree without origins.
#[derive(Debug, Clone, Default)]
pub(crate) struct Origins {
    /// Indexes in `distinct`.
    of_node: Vec<u32>,
    distinct: Vec<FrameOrigin>,
}

impl Origins {
    pub(crate) fn bytes(&self) -> usize {
        let texts: usize = self.distinct.iter().map(|origin| origin.library.len() + origin.file.len()).sum();
        size_of_val(&*self.of_node) + size_of_val(&*self.distinct) + texts
    }
}

/// The totals from which the main package of a service is inferred. The first tree that needs them sets them, so that
/// all trees that share them agree.
#[derive(Debug, Clone, Default)]
pub struct LibraryTotals(Arc<OnceLock<BTreeMap<String, f64>>>);

impl Tree {
    /// Returns whether some names have no origin to separate.
    pub fn lacks_origins(&self) -> bool {
        let is_plain = |id: u32| self.cut_name != Some(id) && SplitName::parse(self.names.get(id)).is_none();
        (1..self.names.len() as u32).any(is_plain)
    }

    /// Separates the origins from the names, and applies the rules of the tenant for own code. A name without an origin
    /// gets the one that it tells by itself.
    pub fn with_origins(self, own: OwnCode<'_>) -> Tree {
        self.with_origins_sharing(own, &LibraryTotals::default())
    }

    /// Like [`Tree::with_origins`], for one of several trees that must have the same main package.
    pub fn with_origins_sharing(self, own: OwnCode<'_>, totals: &LibraryTotals) -> Tree {
        self.with_decided_origins(own, totals).with_plain_names()
    }

    fn with_decided_origins(self, own: OwnCode<'_>, totals: &LibraryTotals) -> Tree {
        let mut tree = self.with_origins_by(|text| configured_origin(text, own));
        tree.find_foreign_libraries(own, totals);
        tree
    }

    /// Removes the origins from the names.
    #[must_use]
    pub fn with_plain_names(self) -> Tree {
        self.renamed(|text| Cow::Borrowed(without_origin(text))).unwrap_or(self)
    }

    /// Gives each node the origin of its name.
    pub fn with_origins_by(mut self, origin_of: impl Fn(&str) -> FrameOrigin) -> Tree {
        let mut distinct = Vec::new();
        let mut indexes = HashMap::new();
        let mut of_name = Vec::with_capacity(self.names.len());
        for id in 0..self.names.len() as u32 {
            of_name.push(*indexes.entry(origin_of(self.names.get(id))).or_insert_with_key(|origin| {
                distinct.push(origin.clone());
                distinct.len() as u32 - 1
            }));
        }
        self.origins = Origins { of_node: self.name.iter().map(|name| of_name[*name as usize]).collect(), distinct };
        self
    }

    /// Returns `None` if the tree has no origins.
    pub fn origin(&self, node: u32) -> Option<&FrameOrigin> {
        Some(&self.origins.distinct[*self.origins.of_node.get(node as usize)? as usize])
    }

    /// Returns for each node whether it has an origin that passes a test. Each distinct origin is tested once.
    pub fn nodes_with_origin(&self, test: impl Fn(&FrameOrigin) -> bool) -> Vec<bool> {
        let passes = Vec::from_iter(self.origins.distinct.iter().map(test));
        let mut nodes = Vec::from_iter(self.origins.of_node.iter().map(|origin| passes[*origin as usize]));
        nodes.resize(self.parent.len(), false);
        nodes
    }

    /// Returns whether a node is own code, or `None` if that is unknown. The wrapper of a deferred call leaves its work
    /// to the function that defers it, and an anonymous function to the own code that calls it.
    pub fn is_own_code(&self, node: u32) -> Option<bool> {
        match self.origin(node)?.kind {
            CodeKind::Unknown => None,
            CodeKind::Own => Some(!is_defer_wrapper(self.name_of(node)) && !self.is_anonymous_callee(node)),
            CodeKind::Runtime | CodeKind::StandardLibrary | CodeKind::Dependency => Some(false),
        }
    }

    /// Returns whether a function has no name, and a named own one calls it: directly, or through a built-in function such as `map`.
    fn is_anonymous_callee(&self, node: u32) -> bool {
        if !is_anonymous(self.name_of(node)) {
            return false;
        }
        let callers = std::iter::successors(Some(node), |node| Some(self.parent[*node as usize])).skip(1);
        let kind = |node: u32| self.origin(node).map(|origin| origin.kind);
        let is_built_in = |node: &u32| matches!(kind(*node), Some(CodeKind::Runtime | CodeKind::StandardLibrary));
        let caller = callers.take(2).take_while(|node| *node != 0).find(|node| !is_built_in(node));
        caller.is_some_and(|caller| kind(caller) == Some(CodeKind::Own) && !is_anonymous(self.name_of(caller)))
    }

    /// Returns the origins for a tree of `count` nodes, to which `joined` maps those of this one. A joined node gets the
    /// origin of its largest part.
    pub(crate) fn joined_origins(&self, joined: &[u32], count: usize) -> Origins {
        if self.origins.of_node.is_empty() {
            return Origins::default();
        }
        let distinct = &self.origins.distinct;
        // The order of the nodes differs between merges, so it must not decide a tie.
        let rank = |(total, origin): (i64, u32)| {
            let FrameOrigin { kind, library, file } = &distinct[origin as usize];
            (total, kind, library, file)
        };
        let mut largest = vec![(i64::MIN, 0); count];
        for (node, part) in joined.iter().zip(self.totals().into_iter().zip(self.origins.of_node.iter().copied())) {
            if rank(part) > rank(largest[*node as usize]) {
                largest[*node as usize] = part;
            }
        }
        Origins { of_node: largest.into_iter().map(|(_, origin)| origin).collect(), distinct: distinct.clone() }
    }

    /// Makes dependencies of the libraries that only look like own code.
    fn find_foreign_libraries(&mut self, own: OwnCode<'_>, shared: &LibraryTotals) {
        let is_candidate = |origin: &FrameOrigin| origin.kind == CodeKind::Own && own.infers(&origin.library);
        if !self.origins.distinct.iter().any(is_candidate) {
            return;
        }
        let mut totals = shared.0.get_or_init(|| self.own_library_totals()).clone();
        for origin in self.origins.distinct.iter().filter(|origin| origin.kind == CodeKind::Own) {
            totals.entry(origin.library.clone()).or_default();
        }
        let foreign = own.foreign(&totals);
        for origin in &mut self.origins.distinct {
            if origin.kind == CodeKind::Own && foreign.contains(&*origin.library) {
                origin.kind = CodeKind::Dependency;
            }
        }
    }

    /// Returns the total of each library that looks like own code. A stack counts once for a library.
    fn own_library_totals(&self) -> BTreeMap<String, f64> {
        let library = |node: u32| self.origin(node).filter(|it| it.kind == CodeKind::Own).map(|it| &*it.library);
        let mut sums = BTreeMap::<&str, f64>::new();
        // For each node, the innermost one on its path that enters another such library, or the root.
        let mut entries = vec![0; self.parent.len()];
        for (node, total) in (0..).zip(self.totals()).skip(1) {
            let above = entries[self.parent[node as usize] as usize];
            let outer = |entry: &u32| Some(entries[self.parent[*entry as usize] as usize]);
            let mut entered = std::iter::successors(Some(above), outer).take_while(|entry| *entry != 0).map(library);
            entries[node as usize] = match library(node) {
                Some(new) if !entered.any(|known| known == Some(new)) => {
                    *sums.entry(new).or_default() += total as f64;
                    node
                }
                _ => above,
            };
        }
        sums.into_iter().map(|(library, total)| (library.to_owned(), total)).collect()
    }
}
