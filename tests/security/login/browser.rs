//! As much of a browser as a login needs: cookies, redirects and forms.

use std::collections::BTreeMap;
use std::time::Duration;

use flamestore_tests::Server;
use regex::Regex;
use serde_json::Value;

/// The address of Flamestore for the provider. No request goes there: the test chooses a process for each.
pub(super) const EXTERNAL_URL: &str = "https://profiles.example/pre";
pub(crate) const CALLBACK: &str = "https://profiles.example/pre/api/v1/login/callback";
const MAX_STEPS: usize = 10;

type Response = http::Response<ureq::Body>;

#[derive(Clone, Default)]
struct Cookies(BTreeMap<String, String>);

impl Cookies {
    fn header(&self) -> String {
        Vec::from_iter(self.0.iter().map(|(name, value)| format!("{name}={value}"))).join("; ")
    }

    /// Sends a GET, or a POST of the form, and follows no redirect.
    fn send(&mut self, url: &str, form: Option<Vec<(String, String)>>) -> Response {
        let config = ureq::Agent::config_builder().timeout_global(Some(Duration::from_secs(120)));
        let agent: ureq::Agent = config.max_redirects(0).http_status_as_error(false).build().into();
        let cookies = self.header();
        let response = match form {
            Some(form) => agent.post(url).header("cookie", cookies).send_form(form),
            None => agent.get(url).header("cookie", cookies).call(),
        };
        let response = response.unwrap();
        for line in response.headers().get_all("set-cookie") {
            let (name, value) = line.to_str().unwrap().split(';').next().unwrap().split_once('=').unwrap();
            self.0.insert(name.to_owned(), value.to_owned());
        }
        self.0.retain(|_, value| !value.is_empty());
        response
    }
}

#[derive(Clone)]
pub(crate) struct Browser {
    user: &'static str,
    own: Cookies,
    of_provider: Cookies,
}

impl Browser {
    pub(crate) fn of(user: &'static str) -> Browser {
        Browser { user, own: Cookies::default(), of_provider: Cookies::default() }
    }

    pub(crate) fn cookie_header(&self) -> String {
        self.own.header()
    }

    fn open(&mut self, server: &Server, path: &str) -> Response {
        let response = self.own.send(&format!("http://{}/pre{path}", server.http()), None);
        // No header of the request tells of HTTPS, as behind a proxy that only ends TLS.
        for cookie in response.headers().get_all("set-cookie") {
            assert!(cookie.to_str().unwrap().contains("; Secure"), "{cookie:?}");
        }
        response
    }

    /// Returns the address to which the server sends the browser.
    pub(super) fn start(&mut self, server: &Server, next: &str) -> String {
        let next: String = form_urlencoded::byte_serialize(next.as_bytes()).collect();
        location(&self.open(server, &format!("/api/v1/login?next={next}"))).expect("a redirect")
    }

    /// Logs in at the provider. Returns the address to which that sends the browser back.
    pub(super) fn authorize(&mut self, page: &str) -> String {
        let origin = Vec::from_iter(page.splitn(4, '/').take(3)).join("/");
        let mut url = page.to_owned();
        let mut form = None;
        let form_action = Regex::new(r#"<form [^>]*action="([^"]*login[^"]*)""#).unwrap();
        for _ in 0..MAX_STEPS {
            let mut response = self.of_provider.send(&url, form.take());
            url = location(&response).unwrap_or_else(|| {
                let html = response.body_mut().read_to_string().unwrap();
                form = Some(self.fill(&html));
                let action = form_action.captures(&html);
                action.unwrap_or_else(|| panic!("{url} has no login: {html}"))[1].replace("&amp;", "&")
            });
            if url.starts_with(CALLBACK) {
                return url;
            }
            url = if url.starts_with('/') { format!("{origin}{url}") } else { url };
            assert!(url.starts_with(&format!("{origin}/")), "{url} is not at the provider");
        }
        panic!("the login does not end at {url}");
    }

    fn fill(&self, html: &str) -> Vec<(String, String)> {
        let hidden = Regex::new(r#"type="hidden" name="(\w+)" value="([^"]*)""#).unwrap();
        let mut fields =
            Vec::from_iter(hidden.captures_iter(html).map(|field| (field[1].to_owned(), field[2].to_owned())));
        // Gitea and Keycloak have different names for the first field.
        fields.extend(["user_name", "username"].map(|name| (name.to_owned(), self.user.to_owned())));
        // Gitea also asks for consent.
        fields.push(("granted".to_owned(), "true".to_owned()));
        fields.push(("password".to_owned(), format!("{}-password", self.user)));
        fields
    }

    /// Returns the address to which the server sends the browser.
    pub(super) fn finish(&mut self, server: &Server, callback: &str) -> String {
        location(&self.open(server, callback.strip_prefix(EXTERNAL_URL).unwrap())).expect("a redirect")
    }

    pub(crate) fn log_in(&mut self, server: &Server, next: &str) -> String {
        let page = self.start(server, next);
        let callback = self.authorize(&page);
        self.finish(server, &callback)
    }

    pub(super) fn session(&mut self, server: &Server) -> Value {
        serde_json::from_str(&self.open(server, "/api/v1/session").body_mut().read_to_string().unwrap()).unwrap()
    }

    pub(super) fn status(&mut self, server: &Server, path: &str) -> u16 {
        self.open(server, path).status().as_u16()
    }

    /// Checks that the last step has failed with these words, and that there is no session.
    #[track_caller]
    pub(super) fn is_refused(&mut self, server: &Server, words: &str) {
        let problem = self.own.0.remove("flamestore_login_problem").unwrap_or_default();
        let message = form_urlencoded::parse(problem.as_bytes()).next().unwrap_or_default().0;
        assert!(message.contains(words), "{words:?} is not in {message:?}");
        assert_eq!(self.session(server)["authenticated"], false);
        println!("refused: {message}");
    }
}

fn location(response: &Response) -> Option<String> {
    Some(response.headers().get("location")?.to_str().unwrap().to_owned())
}
