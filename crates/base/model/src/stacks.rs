//! Filters stacks by the names of their functions.

use std::collections::HashMap;

use regex::{RegexSet, RegexSetBuilder};
use serde::{Deserialize, Serialize};

use crate::fault::Fault;
use crate::frame::{
    Frame, fold_generated_name, is_interpreter_frame, may_be_label, names_of, selecting_name, shown_name,
};
use crate::re2;
use crate::selector::MAX_REGEX_BYTES;

/// The most patterns that one frame filter may list, of all kinds together.
pub const MAX_FRAME_PATTERNS: usize = 1000;
/// The most of them that can be required: each is a bit of a word.
pub const MAX_REQUIRED_FRAMES: usize = 64;
/// The longest text of all patterns of a frame filter together, in bytes.
pub const MAX_FRAME_PATTERN_BYTES: usize = 64 << 10;

/// Conditions on the functions of a stack; all must hold. The default matches every stack.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct StackFilter {
    /// Only stacks that start, at the root, with these functions.
    pub call_site: Vec<String>,
    pub frames: FrameFilter,
}

impl StackFilter {
    /// Only stacks that start, at the root, with these functions.
    pub fn at(call_site: Vec<String>) -> Self {
        let call_site = call_site.iter().map(|name| fold_generated_name(name).into_owned()).collect();
        StackFilter { call_site, frames: FrameFilter::default() }
    }

    /// Whether the filter matches every stack.
    pub fn wants_all(&self) -> bool {
        self.call_site.is_empty() && self.frames.wants_all()
    }

    /// Whether it has a file, as in `load (orders.py)`, so that the names of frames are not enough to evaluate it.
    pub fn needs_files(&self) -> bool {
        let FrameFilter { patterns, include, exclude } = &self.frames;
        !include.labels.is_empty()
            || !exclude.labels.is_empty()
            || patterns.leaves.iter().any(|leaf| leaf.file.is_some())
            || self.call_site.iter().any(|name| may_be_label(name))
    }
}

/// A frame in which stacks end. Unlike a name that a user gives, it never matches the frames of another function.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeafFrame {
    /// Its [name in a graph](shown_name).
    pub name: String,
    /// Its [stable file](Frame::stable_file). `None` matches any file.
    pub file: Option<String>,
}

impl LeafFrame {
    fn matches(&self, frame: Frame<'_>) -> bool {
        self.name == shown_name(frame.name) && self.file.as_ref().is_none_or(|file| *file == frame.stable_file())
    }
}

/// Unchecked patterns for functions that must, or must not, be on a stack.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FramePatterns {
    /// Whole [names](names_of) of frames or functions, or their [labels](Frame::has_label).
    pub include: Vec<String>,
    pub exclude: Vec<String>,
    /// Regular expressions, found anywhere in a name.
    pub include_regex: Vec<String>,
    pub exclude_regex: Vec<String>,
    /// If there are any, the last frame of a stack must be one of them. Clients cannot set them.
    #[serde(default)]
    pub leaves: Vec<LeafFrame>,
}

/// A filter on the frames of a stack. A stack matches if every included pattern matches one of its functions, no
/// excluded pattern does, and it ends in a wanted leaf. Matching stacks are kept whole.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(try_from = "FramePatterns", into = "FramePatterns")]
pub struct FrameFilter {
    patterns: FramePatterns,
    include: Names,
    exclude: Names,
}

impl TryFrom<FramePatterns> for FrameFilter {
    type Error = Fault;

    fn try_from(patterns: FramePatterns) -> Result<Self, Fault> {
        FrameFilter::new(patterns)
    }
}

impl From<FrameFilter> for FramePatterns {
    fn from(filter: FrameFilter) -> Self {
        filter.patterns
    }
}

impl FrameFilter {
    /// Reads the patterns. An empty pattern would match nothing or everything and is left out.
    ///
    /// # Errors
    /// `Invalid`: too many or too long patterns, or one that is no regular expression.
    pub fn new(mut patterns: FramePatterns) -> Result<Self, Fault> {
        let FramePatterns { include, exclude, include_regex, exclude_regex, leaves: _ } = &mut patterns;
        for name in include.iter_mut().chain(exclude.iter_mut()) {
            *name = selecting_name(name).into_owned();
        }
        let mut count = 0;
        let mut bytes = 0;
        for list in [&mut *include, &mut *exclude, &mut *include_regex, &mut *exclude_regex] {
            list.retain(|pattern| !pattern.is_empty());
            list.sort_unstable();
            list.dedup();
            count += list.len();
            bytes += list.iter().map(String::len).sum::<usize>();
        }
        if count > MAX_FRAME_PATTERNS || bytes > MAX_FRAME_PATTERN_BYTES {
            return Err(Fault::invalid(format!(
                "frame_filter lists {count} patterns of {bytes} bytes; at most {MAX_FRAME_PATTERNS} patterns of \
                 {MAX_FRAME_PATTERN_BYTES} bytes together"
            )));
        }
        let required = include.len() + include_regex.len();
        if required > MAX_REQUIRED_FRAMES {
            return Err(Fault::invalid(format!(
                "frame_filter includes {required} patterns, which must all match; at most {MAX_REQUIRED_FRAMES}: \
                 join alternatives in one regular expression with |"
            )));
        }
        let names = |whole: &[String], regex: &[String], field: &str| Names::new(whole, regex).map_err(|f| f.at(field));
        let include = names(include, include_regex, "frame_filter.include_function_name_regexes")?;
        let exclude = names(exclude, exclude_regex, "frame_filter.exclude_function_name_regexes")?;
        Ok(FrameFilter { patterns, include, exclude })
    }

    pub fn patterns(&self) -> &FramePatterns {
        &self.patterns
    }

    /// Narrows the filter to the stacks that end in one of these frames.
    #[must_use]
    pub fn ending_in(mut self, leaves: Vec<LeafFrame>) -> Self {
        self.patterns.leaves = leaves;
        self
    }

    /// Whether the filter matches every stack.
    pub fn wants_all(&self) -> bool {
        self.include.is_empty() && self.exclude.is_empty() && self.patterns.leaves.is_empty()
    }

    /// The verdict on a stack without frames.
    pub fn no_frames(&self) -> FrameVerdict {
        let required = self.include.whole.len() + self.include.regex.as_ref().map_or(0, RegexSet::len);
        let missing = if required >= MAX_REQUIRED_FRAMES { u64::MAX } else { (1 << required) - 1 };
        FrameVerdict { missing, excluded: false, has_wanted_leaf: self.patterns.leaves.is_empty() }
    }

    /// The contribution of one function to the verdict.
    pub fn judge(&self, frame: Frame<'_>) -> FrameVerdict {
        let leaves = &self.patterns.leaves;
        FrameVerdict {
            missing: self.no_frames().missing & !self.include.matching(frame),
            excluded: self.exclude.holds(frame),
            has_wanted_leaf: leaves.is_empty() || leaves.iter().any(|leaf| leaf.matches(frame)),
        }
    }
}

/// Takes the next frame of a stack that has matched the first names of a call site. Returns the new number of these, or
/// `None` if the stack differs. The call site has stored names, or those of a graph.
pub fn follow_call_site(call_site: &[String], matched: u32, frame: Frame<'_>) -> Option<u32> {
    let (before, after) = call_site.split_at_checked(matched as usize)?;
    let Some(wanted) = after.first() else { return Some(matched) };
    let shown = shown_name(frame.name);
    if wanted == frame.name || *wanted == shown || frame.has_label(wanted) {
        return Some(matched + 1);
    }
    let continues_run = before.last().is_some_and(|last| *last == shown) && is_interpreter_frame(&shown);
    continues_run.then_some(matched)
}

/// The combined contribution of some frames of a stack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FrameVerdict {
    /// A bit for each included pattern that has not matched.
    missing: u64,
    excluded: bool,
    has_wanted_leaf: bool,
}

impl FrameVerdict {
    /// Appends the frames that the last one calls.
    #[must_use]
    pub fn and(self, callees: FrameVerdict) -> FrameVerdict {
        FrameVerdict {
            missing: self.missing & callees.missing,
            excluded: self.excluded || callees.excluded,
            has_wanted_leaf: callees.has_wanted_leaf,
        }
    }

    /// Whether a stack with these frames matches.
    pub fn wanted(self) -> bool {
        self.missing == 0 && !self.excluded && self.has_wanted_leaf
    }
}

/// Patterns for names, some of them expressions.
#[derive(Debug, Clone, Default)]
struct Names {
    /// Whole names, numbered.
    whole: HashMap<String, usize>,
    /// Those of them that may be labels.
    labels: Vec<(String, usize)>,
    /// Numbered after the whole names.
    regex: Option<RegexSet>,
}

impl Names {
    fn new(whole: &[String], regex: &[String]) -> Result<Self, Fault> {
        let built = match regex {
            [] => None,
            some => {
                let translated = |text: &String| {
                    let refused = |why| Fault::invalid(format!("regular expression {text:?} cannot be used: {why}"));
                    re2::translated(text).map_err(refused)
                };
                let some = some.iter().map(translated).collect::<Result<Vec<_>, _>>()?;
                let set = RegexSetBuilder::new(some).size_limit(MAX_REGEX_BYTES).build();
                Some(set.map_err(|e| Fault::invalid("a regular expression cannot be used").caused_by(e))?)
            }
        };
        let numbered = whole.iter().cloned().zip(0..);
        let labels = numbered.clone().filter(|(name, _)| may_be_label(name)).collect();
        Ok(Names { whole: numbered.collect(), labels, regex: built })
    }

    fn is_empty(&self) -> bool {
        self.whole.is_empty() && self.regex.is_none()
    }

    fn whole_matches<'a>(&'a self, frame: Frame<'a>) -> impl Iterator<Item = usize> + 'a {
        let names = (!self.whole.is_empty()).then(|| names_of(frame.name)).into_iter().flatten();
        let labels = self.labels.iter().filter(move |(label, _)| frame.has_label(label));
        names.filter_map(|name| self.whole.get(&*name).copied()).chain(labels.map(|(_, number)| *number))
    }

    fn holds(&self, frame: Frame<'_>) -> bool {
        self.whole_matches(frame).next().is_some() || self.regex.as_ref().is_some_and(|set| set.is_match(frame.name))
    }

    /// The bits of the patterns that match. There are at most [`MAX_REQUIRED_FRAMES`].
    fn matching(&self, frame: Frame<'_>) -> u64 {
        let whole = self.whole_matches(frame).fold(0, |bits, place| bits | 1u64 << place);
        let by_regex = self.regex.iter().flat_map(|set| set.matches(frame.name).into_iter());
        by_regex.fold(whole, |bits, place| bits | 1u64 << (self.whole.len() + place))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(texts: &[&str]) -> Vec<String> {
        texts.iter().map(|t| (*t).to_owned()).collect()
    }

    #[test]
    fn a_call_site_has_the_names_of_the_graph_or_the_stored_ones() {
        let stack = ["python3+0x1", "python3+0x2", "serve", "price"];
        let matched = |site| {
            stack.iter().try_fold(0, |matched, frame| follow_call_site(&list(site), matched, Frame::named(frame)))
        };
        assert_eq!(matched(&["[python3]", "serve"]), Some(2));
        assert_eq!(matched(&stack[..3]), Some(3));
        assert_eq!(matched(&["[python3]", "price"]), None);
    }

    fn wants(filter: &FrameFilter, stack: &[&str]) -> bool {
        stack.iter().fold(filter.no_frames(), |all, name| all.and(filter.judge(Frame::named(name)))).wanted()
    }

    fn filter(include: &[&str], exclude: &[&str], include_regex: &[&str], exclude_regex: &[&str]) -> FrameFilter {
        FrameFilter::new(FramePatterns {
            include: list(include),
            exclude: list(exclude),
            include_regex: list(include_regex),
            exclude_regex: list(exclude_regex),
            leaves: Vec::new(),
        })
        .unwrap()
    }

    #[test]
    fn every_included_pattern_must_match_and_no_excluded_one() {
        let all = filter(&[], &[""], &[], &[]);
        assert!(all.wants_all() && wants(&all, &["x"]));
        let f = filter(&["a"], &["b"], &["^json\\."], &["gc"]);
        assert!(wants(&f, &["main", "a", "json.Marshal"]));
        assert!(wants(&f, &["json.Marshal", "x", "a"]), "in any order");
        assert!(!wants(&f, &["main", "a"]) && !wants(&f, &["main", "json.Marshal"]), "one of two is not enough");
        assert!(!wants(&f, &["main", "ab", "json.Marshal"]), "include is the whole name");
        assert!(!wants(&f, &["a", "b", "json.Marshal"]));
        assert!(!wants(&f, &["a", "json.Marshal", "runtime.gcBgMarkWorker"]), "an expression is found anywhere");
        let one_frame = filter(&["json.Marshal", "json.Marshal"], &[], &["json", "Marshal"], &[]);
        assert!(wants(&one_frame, &["json.Marshal"]), "one function may match several patterns");
        let only_out = filter(&[], &["b"], &[], &[]);
        assert!(wants(&only_out, &["a"]) && !wants(&only_out, &["a", "b"]));
    }

    #[test]
    fn the_name_of_a_function_matches_it_at_every_line() {
        let f = filter(&["price"], &["log (a.py)"], &[], &[]);
        assert!(wants(&f, &["price (shop.py:7)"]) && wants(&f, &["price (shop.py:9)", "log (b.py:1)"]));
        assert!(!wants(&f, &["price (shop.py:7)", "log (a.py:1)"]) && !wants(&f, &["prices (shop.py:7)"]));
        assert!(!wants(&filter(&["price (shop.py:7)"], &[], &[], &[]), &["price (shop.py:9)"]));
    }

    #[test]
    fn a_leaf_matches_only_the_last_frame_by_its_name_in_a_graph() {
        let leaf = |name: &str| vec![LeafFrame { name: name.to_owned(), file: None }];
        let price = filter(&[], &["gc"], &[], &[]).ending_in(leaf("Cart.price"));
        assert!(wants(&price, &["main", "Cart.price"]) && wants(&price, &["Cart.price", "tax", "Cart.price_[j]"]));
        assert!(!wants(&price, &["Cart.price", "tax"]) && !wants(&price, &[]));
        assert!(!wants(&price, &["Cart.price:7"]), "a line has its own row in the table");
        assert!(!wants(&price, &["gc", "Cart.price"]), "the other conditions still hold");
        let unnamed = FrameFilter::default().ending_in(leaf("[python3]"));
        assert!(!unnamed.wants_all() && wants(&unnamed, &["serve", "python3+0x1"]));
    }

    #[test]
    fn as_many_frames_can_be_required_as_a_word_has_bits() {
        let names: Vec<String> = (0..=MAX_REQUIRED_FRAMES).map(|i| format!("f{i}")).collect();
        let with =
            |n: usize| FrameFilter::new(FramePatterns { include: names[..n].to_vec(), ..FramePatterns::default() });
        let f = with(MAX_REQUIRED_FRAMES).unwrap();
        let stack: Vec<&str> = names.iter().map(String::as_str).collect();
        assert!(wants(&f, &stack) && !wants(&f, &stack[1..]));
        assert!(with(MAX_REQUIRED_FRAMES + 1).unwrap_err().message.contains("at most 64"));
    }

    #[test]
    fn patterns_that_cannot_be_used_are_refused_by_field() {
        let bad = FramePatterns { exclude_regex: list(&["("]), ..FramePatterns::default() };
        assert!(FrameFilter::new(bad).unwrap_err().message.contains("exclude_function_name_regexes"));
        let huge = FramePatterns { include_regex: list(&["(a{1000}){1000}"]), ..FramePatterns::default() };
        assert!(FrameFilter::new(huge).is_err());
        let exclude = (0..=MAX_FRAME_PATTERNS).map(|i| i.to_string()).collect();
        let many = FramePatterns { exclude, ..FramePatterns::default() };
        assert!(FrameFilter::new(many).unwrap_err().message.contains("1001"));
    }
}
