//! Serves the web UI. Each address of the UI answers with the same page, which reads the rest from the address.

mod assets;
mod page;

use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::response::{Redirect, Response};
use flamestore_rpc::{Access, HttpRoutes};
use http::HeaderMap;

use crate::assets::Asset;
use crate::page::Page;

/// Paths that show the UI. Those of Pyroscope's UI are among them, so that links to it go on working.
const PAGES: &[&str] = &[
    "/",
    "/explore",
    "/compare",
    "/diff",
    "/regression",
    "/request",
    "/label-explorer",
    "/adhoc",
    "/status",
    "/comparison",
    "/comparison-diff",
    "/tag-explorer",
];

/// The routes of the UI. `base_url` is the path under which a reverse proxy shows the server; empty if there is none.
/// Pages of the origins in `frame_ancestors` may show the UI in a frame.
///
/// They are public, because the login is part of the UI. They contain no data.
///
/// `flamectl record` prints a link with the address that it pushes to. A process that answers no queries sends such links on to
/// `queries_url`.
pub fn routes(base_url: &str, frame_ancestors: &[String], queries_url: Option<&str>) -> HttpRoutes {
    let page = Arc::new(Page::new(Asset::find("index.html"), base_url, frame_ancestors));
    let add = |routes: HttpRoutes<_>, path: &&str| match queries_url.filter(|_| *path == "/explore") {
        Some(url) => {
            let url = format!("{url}{path}");
            let redirect =
                async move |RawQuery(query)| Redirect::temporary(&format!("{url}?{}", query.unwrap_or_default()));
            routes.get(path, Access::Public, redirect)
        }
        None => routes.get(path, Access::Public, show),
    };
    let pages = PAGES.iter().fold(HttpRoutes::new(), add);
    pages
        .with_state(page)
        .get("/ui", Access::Public, || async { Redirect::to("./") })
        .get("/icon.svg", Access::Public, |headers: HeaderMap| async move { Asset::answer("icon.svg", &headers) })
        .get("/assets/{name}", Access::Public, asset)
        .label("assets")
}

async fn show(State(page): State<Arc<Page>>, headers: HeaderMap) -> Response {
    page.answer(&headers)
}

async fn asset(Path(name): Path<String>, headers: HeaderMap) -> Response {
    Asset::answer(&format!("assets/{name}"), &headers)
}
