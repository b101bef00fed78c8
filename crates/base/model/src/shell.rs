//! Writes the arguments of a command that a message advises, so that a POSIX shell reads them back.

use std::borrow::Cow;
use std::path::Path;

/// Returns a text as one word of a shell, in quotes if it needs them.
pub fn word(text: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-+=.,:/@%".contains(c);
    // Zsh replaces a word that begins with `=` by the path of a command.
    if !text.is_empty() && !text.starts_with('=') && text.chars().all(is_plain) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(format!("'{}'", text.replace('\'', r"'\''")))
}

/// Returns a path as one word of a shell that no program takes for an option.
pub fn path(path: impl AsRef<Path>) -> String {
    let text = path.as_ref().to_string_lossy();
    let folder = if text.starts_with('-') { "./" } else { "" };
    word(&format!("{folder}{text}")).into_owned()
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_shell_reads_each_word_back() {
        let texts =
            ["a.pb", "profile (1).pb", "$(echo a)`echo b`$HOME", "it's", "a\"b\\", "*", "~", "#a", "a\nb", "ä;b", ""];
        let script = format!("printf '%s|' {}", texts.map(word).join(" "));
        let output = Command::new("sh").args(["-c", &script]).output().unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), texts.join("|") + "|");
    }

    #[test]
    fn a_path_is_no_option_and_a_plain_one_has_no_quotes() {
        assert_eq!(["/tmp/cpu-1.pb.gz", "-o.pb", "--a b"].map(path), ["/tmp/cpu-1.pb.gz", "./-o.pb", "'./--a b'"]);
    }
}
