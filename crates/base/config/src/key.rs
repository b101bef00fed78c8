//! A configuration key: YAML path, flag, kind, default and status.

/// The type of a key's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyKind {
    Bool,
    Int,
    /// A whole number, or `auto` for one that follows the memory or the cores of the process.
    IntOrAuto,
    /// A TCP port, 0 to 65535; 0 lets the system choose.
    Port,
    Float,
    Text,
    /// A secret, masked in dumps.
    Secret,
    Duration,
    /// Texts; one text with commas, a YAML list, or the flag given several times.
    List,
    OneOf(&'static [&'static str]),
    /// A limit: its kind is in the table of `flamestore-limits`.
    Limit(flamestore_limits::LimitKind),
    /// Any value, unchecked.
    Any,
}

/// Whether a key has an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyStatus {
    /// Pyroscope's key, with Pyroscope's meaning.
    Active,
    /// A key of Flamestore only.
    Ours,
    /// Accepted and without effect, for this reason.
    NoEffect(&'static str),
    /// Pyroscope's key, and ignoring it would be unsafe: any value but the default stops the start, for this reason.
    Refused(&'static str),
    /// Checked and shown like any other key, but not used yet, for this reason.
    NotYet {
        why: &'static str,
        /// Whether it is a key of Flamestore only.
        ours: bool,
    },
}

impl KeyStatus {
    /// Whether the key holds a value, used or not used yet.
    pub fn holds_a_value(self) -> bool {
        matches!(self, KeyStatus::Active | KeyStatus::Ours | KeyStatus::NotYet { .. })
    }

    /// Whether Pyroscope has no such key.
    pub(crate) const fn is_ours(self) -> bool {
        matches!(self, KeyStatus::Ours | KeyStatus::NotYet { ours: true, .. })
    }
}

/// A key. `path` and `flag` are its two names; either may be missing (empty).
#[derive(Debug, Clone, Copy)]
pub struct Key {
    pub path: &'static str,
    pub flag: &'static str,
    pub kind: KeyKind,
    pub default: &'static str,
    pub doc: &'static str,
    pub status: KeyStatus,
    /// Other YAML paths of the same key.
    pub aliases: &'static [&'static str],
}

/// A key that Pyroscope has too.
pub(crate) const fn active(path: &'static str, flag: &'static str) -> Key {
    Key { path, flag, kind: KeyKind::Any, default: "", doc: "", status: KeyStatus::Active, aliases: &[] }
}

/// A key of Flamestore only.
pub(crate) const fn ours(path: &'static str, flag: &'static str) -> Key {
    Key { status: KeyStatus::Ours, ..active(path, flag) }
}

impl Key {
    pub(crate) const fn no_effect(path: &'static str, flag: &'static str, kind: KeyKind, why: &'static str) -> Key {
        Key { kind, status: KeyStatus::NoEffect(why), ..active(path, flag) }
    }

    pub(crate) const fn refused(path: &'static str, flag: &'static str, kind: KeyKind, why: &'static str) -> Key {
        Key { kind, status: KeyStatus::Refused(why), ..active(path, flag) }
    }

    /// Adds the rest of a row. A number whose default is `auto` accepts that word.
    pub(crate) const fn described(self, kind: KeyKind, default: &'static str, doc: &'static str) -> Key {
        let kind = match (self.kind, kind, default.as_bytes()) {
            (KeyKind::OneOf(_), ..) => self.kind,
            (_, KeyKind::Int, b"auto") => KeyKind::IntOrAuto,
            _ => kind,
        };
        Key { kind, default, doc: doc.trim_ascii(), ..self }
    }

    pub(crate) const fn one_of(self, words: &'static [&'static str]) -> Key {
        Key { kind: KeyKind::OneOf(words), ..self }
    }

    pub(crate) const fn not_yet(self, why: &'static str) -> Key {
        Key { status: KeyStatus::NotYet { why, ours: self.status.is_ours() }, ..self }
    }

    pub(crate) const fn also(mut self, aliases: &'static [&'static str]) -> Key {
        self.aliases = aliases;
        self
    }

    /// The first part of the path, or the whole of it.
    pub fn block(&self) -> &'static str {
        self.path.split('.').next().unwrap_or("")
    }
}

/// A section of Pyroscope's configuration that has no counterpart here: all keys below it are accepted and ignored.
#[derive(Debug, Clone, Copy)]
pub struct Subtree {
    /// YAML path of the map, empty when it only has flags.
    pub path: &'static str,
    /// Prefix of its flags; empty if it has none.
    pub flags: &'static str,
    pub why: &'static str,
}

impl Subtree {
    pub(crate) const fn new(path: &'static str, flags: &'static str, why: &'static str) -> Subtree {
        Subtree { path, flags, why }
    }

    /// Whether a YAML path lies in it.
    pub(crate) fn holds_path(&self, path: &str) -> bool {
        let below = path.strip_prefix(self.path);
        !self.path.is_empty() && below.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    }

    pub(crate) fn holds_flag(&self, flag: &str) -> bool {
        !self.flags.is_empty() && flag.starts_with(self.flags)
    }
}
