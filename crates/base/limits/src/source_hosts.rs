//! The hosts of repositories, and the form of their links to source code.

use std::collections::BTreeMap;

use flamestore_model::web_url;
use serde::{Deserialize, Serialize};

const PLACEHOLDERS: [&str; 4] = ["{repository}", "{ref}", "{path}", "{line}"];

/// The form of links by the name of a host, in lower case.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct SourceHosts(BTreeMap<String, SourceHost>);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SourceHost {
    GitHub,
    GitLab,
    Gitea,
    /// An HTTP or HTTPS URL with placeholders after its host.
    Template(String),
}

impl SourceHosts {
    pub fn get(&self, host: &str) -> Option<&SourceHost> {
        self.0.get(host)
    }
}

impl SourceHost {
    fn parse(text: String) -> Result<SourceHost, &'static str> {
        match text.as_str() {
            "github" => return Ok(SourceHost::GitHub),
            "gitlab" => return Ok(SourceHost::GitLab),
            "gitea" => return Ok(SourceHost::Gitea),
            _ => {}
        }
        let has_fixed_host =
            |url: web_url::Url| is_host(web_url::host_and_port(&url)) && !web_url::has_credentials(&url);
        if !web_url::parse(&text).is_some_and(has_fixed_host) {
            return Err("use github, gitlab, gitea, or a template that starts with https://HOST/ or http://HOST/");
        }
        let fixed = PLACEHOLDERS.iter().fold(text.clone(), |rest, placeholder| rest.replace(placeholder, ""));
        if !text.contains("{path}") || fixed.contains(|c: char| !c.is_ascii_graphic() || matches!(c, '{' | '}')) {
            return Err("a template needs {path}, may have {repository}, {ref} and {line}, and has no spaces");
        }
        Ok(SourceHost::Template(text))
    }
}

pub(crate) fn is_host(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|c| c.is_ascii_alphanumeric() || b"-._:".contains(&c))
}

impl TryFrom<BTreeMap<String, String>> for SourceHosts {
    type Error = String;

    fn try_from(texts: BTreeMap<String, String>) -> Result<Self, String> {
        let entry = |(host, form): (String, String)| match SourceHost::parse(form) {
            _ if !is_host(&host) => Err(format!("{host:?} is not a host: write it as git.example.org")),
            Ok(form) => Ok((host.to_ascii_lowercase(), form)),
            Err(advice) => Err(format!("{host}: {advice}")),
        };
        texts.into_iter().map(entry).collect::<Result<_, _>>().map(SourceHosts)
    }
}

impl From<SourceHosts> for BTreeMap<String, String> {
    fn from(hosts: SourceHosts) -> Self {
        let text = |form| match form {
            SourceHost::GitHub => "github".to_owned(),
            SourceHost::GitLab => "gitlab".to_owned(),
            SourceHost::Gitea => "gitea".to_owned(),
            SourceHost::Template(template) => template,
        };
        hosts.0.into_iter().map(|(host, form)| (host, text(form))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(host: &str, form: &str) -> Result<SourceHosts, String> {
        BTreeMap::from([(host.to_owned(), form.to_owned())]).try_into()
    }

    #[test]
    fn a_host_has_a_kind_or_a_template_with_a_fixed_web_address() {
        assert_eq!(read("Git.Example.org", "gitea").unwrap().get("git.example.org"), Some(&SourceHost::Gitea));
        assert!(read("a:3000", "http://a:3000/{repository}/src/{ref}/{path}#lines-{line}").is_ok());
        for form in ["svn", "ftp://a/{path}", "https://{repository}/{path}", "https://a/{ref}", "https://a/{path}{x}"] {
            assert!(read("a", form).is_err(), "{form}");
        }
        assert!(read("https://a", "github").is_err());
    }
}
