//! The `name` parameter, `app{key=value,other=value}`.

use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId};

/// An application's name and its labels, in order. If a key occurs twice, its last value is kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AppName {
    pub(crate) app: String,
    pub(crate) labels: Vec<(String, String)>,
    /// Number of texts in the braces, or after them, that are no complete labels.
    pub(crate) labels_ignored: u64,
}

impl AppName {
    /// Parses a name. Values may be any text without `,` and `}`. Surrounding blanks and quotes are removed. A last
    /// label without a closing `}` is ignored, and so is all text after the `}`. A label `__name__` replaces the
    /// application name.
    ///
    /// Errors: `Invalid` if the application name is missing, or if it or a key contains a separator.
    pub(crate) fn parse(text: &str) -> Result<AppName, Fault> {
        let (app, mut rest) = text.split_once('{').unwrap_or((text, ""));
        let mut name = AppName { app: app.trim().to_owned(), labels: Vec::new(), labels_ignored: 0 };
        while let Some(end) = rest.find(['=', '}']) {
            let (key, tail) = rest.split_at(end);
            let Some(tail) = tail.strip_prefix('=') else {
                name.ignore(key);
                rest = tail.trim_start_matches('}');
                break;
            };
            let Some(end) = tail.find([',', '}']) else { break };
            let (value, tail) = tail.split_at(end);
            name.set(key.trim(), without_quotes(value.trim()))?;
            match tail.strip_prefix(',') {
                Some(next) => rest = next,
                None => {
                    rest = tail.trim_start_matches('}');
                    break;
                }
            }
        }
        name.ignore(rest);
        name.check_app()?;
        Ok(name)
    }

    /// Counts a text that is no label.
    fn ignore(&mut self, text: &str) {
        self.labels_ignored += u64::from(!text.trim().is_empty());
    }

    fn set(&mut self, key: &str, value: &str) -> Result<(), Fault> {
        if let Some(bad) = illegal(key) {
            return Err(Fault::of(
                FaultId::UploadNameIllegal,
                format!(
                    "name: the label name {key:?} has the character {bad:?}: write name=app{{key=value,other=value}}"
                ),
            ));
        }
        if key.is_empty() {
            return Err(Fault::of(FaultId::UploadNameIllegal, "name: a label has no name: write name=app{key=value}"));
        }
        if key == names::PROFILE_NAME {
            self.app = value.to_owned();
            return Ok(());
        }
        match self.labels.iter_mut().find(|(k, _)| k == key) {
            Some((_, old)) => *old = value.to_owned(),
            None => self.labels.push((key.to_owned(), value.to_owned())),
        }
        Ok(())
    }

    fn check_app(&self) -> Result<(), Fault> {
        if self.app.is_empty() {
            return Err(Fault::of(
                FaultId::UploadNameIllegal,
                "name: the service name is missing: write name=app or name=app{key=value}",
            ));
        }
        match illegal(&self.app) {
            Some(bad) => Err(Fault::of(
                FaultId::UploadNameIllegal,
                format!("name: the service name {:?} has the character {bad:?}: leave it out", self.app),
            )),
            None => Ok(()),
        }
    }

    pub(crate) fn label(&self, key: &str) -> Option<&str> {
        self.labels.iter().find(|(k, _)| k == key).map(|(_, v)| v.as_str())
    }

    /// Returns the labels that become series labels. Private labels are omitted, except the session id.
    pub(crate) fn public_labels(&self) -> impl Iterator<Item = &(String, String)> {
        self.labels.iter().filter(|(key, _)| !key.starts_with("__") || key == names::SESSION_ID)
    }
}

/// Removes the quotes around a value, which selectors have.
fn without_quotes(value: &str) -> &str {
    value.strip_prefix('"').and_then(|value| value.strip_suffix('"')).unwrap_or(value)
}

/// Returns the first character that is not allowed in a name: a separator or a control character. All others are
/// allowed, like in the labels of a push.
fn illegal(name: &str) -> Option<char> {
    name.chars().find(|c| c.is_control() || matches!(c, '{' | '}' | ',' | '='))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(text: &str) -> (String, Vec<(String, String)>) {
        let name = AppName::parse(text).unwrap();
        (name.app, name.labels)
    }

    fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
        pairs.iter().map(|(k, v)| (k.to_string(), v.to_string())).collect()
    }

    #[test]
    fn labels_are_in_braces() {
        assert_eq!(parsed("app"), ("app".into(), pairs(&[])));
        assert_eq!(parsed("a.b-c/d_e{}"), ("a.b-c/d_e".into(), pairs(&[])));
        assert_eq!(parsed(" app { a = b , c.d=e=f }"), ("app".into(), pairs(&[("a", "b"), ("c.d", "e=f")])));
        assert_eq!(parsed("größe ö{app.kubernetes.io/name=x,a b=c}"), {
            ("größe ö".into(), pairs(&[("app.kubernetes.io/name", "x"), ("a b", "c")]))
        });
        assert_eq!(parsed("app{a=1,a=2,1x=}"), ("app".into(), pairs(&[("a", "2"), ("1x", "")])));
    }

    #[test]
    fn an_unclosed_label_is_ignored() {
        assert_eq!(parsed("app{"), ("app".into(), pairs(&[])));
        assert_eq!(parsed("app{a=b"), ("app".into(), pairs(&[])));
        assert_eq!(parsed("app{a=b,c=d"), ("app".into(), pairs(&[("a", "b")])));
        assert_eq!(parsed("app{a=b,}x"), ("app".into(), pairs(&[("a", "b")])));
    }

    #[test]
    fn quotes_around_a_value_are_removed_and_a_comma_ends_it() {
        assert_eq!(parsed("app{a=\"x y\", b = \"\"}").1, pairs(&[("a", "x y"), ("b", "")]));
        assert_eq!(parsed("app{a=\"x,y\"}").1, pairs(&[("a", "\"x")]));
    }

    #[test]
    fn ignored_text_is_counted() {
        for (text, ignored) in [
            ("app{a=b}", 0),
            ("app{", 0),
            ("app{a=b, }", 0),
            ("app{a=b", 1),
            ("app{a=b,c=d", 1),
            ("app{a}", 1),
            ("app{a:b}", 1),
            ("app{a=b}.cpu", 1),
            ("app{a=\"x,y\"}", 1),
        ] {
            assert_eq!(AppName::parse(text).unwrap().labels_ignored, ignored, "{text}");
        }
    }

    #[test]
    fn the_name_label_replaces_the_application_and_private_labels_are_omitted() {
        let name = AppName::parse("app{__name__=zzz,__foo__=1,__session_id__=ab}").unwrap();
        assert_eq!(name.app, "zzz");
        assert_eq!(name.public_labels().count(), 1);
    }

    #[test]
    fn errors_for_invalid_names_have_the_reason() {
        for (text, gist) in [
            ("", "missing"),
            ("{a=b}", "missing"),
            ("a\nb", "'\\n'"),
            ("a}b", "'}'"),
            ("app{=c}", "no name"),
            ("app{a,b=c}", "','"),
        ] {
            let fault = AppName::parse(text).unwrap_err();
            assert_eq!(fault.kind, flamestore_model::Kind::Invalid);
            assert!(fault.message.contains(gist), "{text}: {fault}");
        }
    }
}
