//! Settings of source text. The repositories that a tenant may read are limits.

use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Duration;

use flamestore_model::web_url;

use crate::key::ours;
use crate::setting::{at_least_one, positive, section};

section! {
    /// Source text from repositories and debuginfod.
    pub struct SourceSection {
        /// Entries `HOST URL` for hosts of repositories whose API is not at the usual place, as in `git.example.org
        /// http://gitea:3000/api/v1`.
        api_urls: HashMap<String, String> = "", ours("source.api_urls", "source.api-urls"), api_urls;
        /// Folder with the source files that no repository has. Everybody who may query can read all its files.
        local_dir: Option<PathBuf> = "", ours("source.local_dir", "source.local-dir");
        /// With `source.local_dir`, also reads the source code of the dependencies and standard libraries that are installed
        /// on this machine. Everybody who may query can read all these files, also those that no profile names.
        installed_libraries: bool = "false", ours("source.installed_libraries", "source.installed-libraries");
        /// Maximum size of a source file, in bytes.
        max_file_bytes: usize = "2097152", ours("source.max_file_bytes", "source.max-file-bytes"), at_least_one;
        /// Size of the memory cache for source files and the trees of repositories, in each query-frontend.
        cache_bytes: u64 = "33554432", ours("source.cache_bytes", "source.cache-bytes");
        /// Time limit for finding and reading a source file.
        timeout: Duration = "30s", ours("source.timeout", "source.timeout"), positive;
    }
}

fn api_urls(entries: Vec<String>) -> Result<HashMap<String, String>, String> {
    let read = |entry: &String| {
        let (host, url) = entry.trim().split_once(char::is_whitespace)?;
        let url = url.trim().trim_end_matches('/');
        let is_plain = web_url::parse(url).is_some_and(|url| web_url::is_base(&url) && !web_url::has_credentials(&url));
        let is_valid = is_plain && !host.contains('/') && !url.contains(['@', ' ']);
        is_valid.then(|| (host.to_ascii_lowercase(), url.to_owned()))
    };
    let urls: Option<_> = entries.iter().map(read).collect();
    urls.ok_or_else(|| "write each entry as `HOST http[s]://host[:port]/path`, without credentials".to_owned())
}
