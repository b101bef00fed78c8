//! An HTTP server on loopback that notes each request, and gives all the same answer.

use std::sync::{Arc, Mutex};

use axum::Router;
use http::Uri;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};

pub(super) struct Endpoint {
    pub(super) url: String,
    requests: Arc<Mutex<Vec<(String, String)>>>,
    _runtime: Runtime,
}

impl Endpoint {
    pub(super) fn start(answer: &Value) -> Endpoint {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let noted = requests.clone();
        let answer = answer.to_string();
        let router = Router::new().fallback(move |uri: Uri, body: String| async move {
            noted.lock().unwrap().push((uri.path().to_owned(), body));
            answer
        });
        runtime.spawn(async move { axum::serve(listener, router).await });
        Endpoint { url, requests, _runtime: runtime }
    }

    /// Returns the path and the body of each request.
    pub(super) fn requests(&self) -> Vec<(String, String)> {
        self.requests.lock().unwrap().clone()
    }
}
