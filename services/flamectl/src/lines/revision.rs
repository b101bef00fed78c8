//! Asks git whether a checkout has the profiled source code.

use std::path::Path;
use std::process::{Command, Stdio};

use flamestore_source::hash_in_version;

/// The length of a commit in messages.
const SHORT_DIGITS: usize = 12;

/// Returns a sentence for each reason why the shown files may not be the profiled ones.
pub(super) fn warnings(root: &Path, git_ref: &str, shown: &[&str]) -> Vec<String> {
    let folder = root.display();
    if git_ref.is_empty() {
        return Vec::new();
    }
    let Some(head) = commit(root, "HEAD") else {
        return vec![format!("the profiled revision is {git_ref}, and git does not know that of {folder}")];
    };
    if commit(root, hash_in_version(git_ref).unwrap_or(git_ref)).as_ref() != Some(&head) {
        let head = head.get(..SHORT_DIGITS).unwrap_or(&head);
        return vec![format!("the profiled revision is {git_ref}, but {folder} has {head}: lines may differ")];
    }
    let changed = shown.iter().filter(|path| git(root, &["diff", "--quiet", "HEAD", "--", path]).is_none());
    changed.map(|path| format!("{path} was changed since {git_ref}: lines may differ")).collect()
}

fn commit(root: &Path, git_ref: &str) -> Option<String> {
    // The label is untrusted, and git has a language for revisions.
    let is_name = !git_ref.starts_with('-') && git_ref.chars().all(|c| c.is_alphanumeric() || "-_./+".contains(c));
    is_name.then(|| git(root, &["rev-parse", "--verify", "--quiet", &format!("{git_ref}^{{commit}}")]))?
}

/// Returns the output, or `None` if git is missing or fails.
fn git(root: &Path, arguments: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    command.args(["--literal-pathspecs", "--no-optional-locks", "-C"]).arg(root).args(arguments);
    let output = command.stdin(Stdio::null()).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
