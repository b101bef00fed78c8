//! A proxy for an object store that drops, rejects and delays requests.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::thread;
use std::time::Duration;

use flamestore_clock::{Rng, SeededRng};

/// Maximum delay of a request.
const MAX_DELAY: Duration = Duration::from_millis(80);
/// Timeout for reads and writes on both sides.
const IO_TIMEOUT: Duration = Duration::from_secs(20);
const SLOW_DOWN: &str = "<Error><Code>SlowDown</Code></Error>";

/// The running proxy. It forwards all requests unchanged until [`FaultyProxy::inject_faults`] is called.
pub struct FaultyProxy {
    addr: SocketAddr,
    inside: Arc<Inside>,
}

struct Inside {
    store: SocketAddr,
    rng: SeededRng,
    injects_faults: AtomicBool,
    denies_all: AtomicBool,
    fault_counts: FaultCounts,
}

/// Numbers of injected faults.
#[derive(Debug, Default)]
struct FaultCounts {
    /// Requests dropped before they reached the store.
    dropped_before: AtomicU64,
    /// Requests whose response was dropped.
    dropped_after: AtomicU64,
    refused: AtomicU64,
    delayed: AtomicU64,
    /// Attempts to write a snapshot of an index.
    index_writes: AtomicU64,
}

/// A request from the client.
struct Message {
    head: Vec<u8>,
    body: Vec<u8>,
}

impl FaultyProxy {
    /// Starts a proxy. `seed` determines the faults.
    pub fn start(store: SocketAddr, seed: u64) -> FaultyProxy {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let addr = listener.local_addr().expect("its address");
        let rng = SeededRng::new(seed);
        let inside = Arc::new(Inside {
            store,
            rng,
            injects_faults: false.into(),
            denies_all: false.into(),
            fault_counts: FaultCounts::default(),
        });
        let shared = inside.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let inside = shared.clone();
                // Failing connections are expected.
                thread::spawn(move || inside.serve(client).is_ok());
            }
        });
        FaultyProxy { addr, inside }
    }

    /// Starts or stops injecting faults.
    pub fn inject_faults(&self, enabled: bool) {
        self.inside.injects_faults.store(enabled, SeqCst);
    }

    /// Refuses all further requests, as after a revocation of the credentials.
    pub fn deny_all(&self) {
        self.inside.denies_all.store(true, SeqCst);
    }

    /// Changes the server flags for the store so that they use the proxy.
    pub fn flags(&self, of_the_store: Vec<String>) -> Vec<String> {
        let here = |flag: String| match flag.starts_with("-storage.s3.endpoint=") {
            true => format!("-storage.s3.endpoint={}", self.addr),
            false => flag,
        };
        of_the_store.into_iter().map(here).collect()
    }

    /// Returns the numbers of dropped requests, dropped responses, rejected requests and delayed requests.
    pub fn fault_counts(&self) -> [u64; 4] {
        let s = &self.inside.fault_counts;
        [&s.dropped_before, &s.dropped_after, &s.refused, &s.delayed].map(|n| n.load(SeqCst))
    }

    pub fn index_writes(&self) -> u64 {
        self.inside.fault_counts.index_writes.load(SeqCst)
    }
}

impl Inside {
    fn serve(&self, client: TcpStream) -> io::Result<()> {
        client.set_read_timeout(Some(IO_TIMEOUT))?;
        let mut answers = client.try_clone()?;
        let mut requests = BufReader::new(client);
        while let Some(request) = Message::read(&mut requests)? {
            if self.denies_all.load(SeqCst) {
                write!(answers, "HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n")?;
                continue;
            }
            let dice = if self.injects_faults.load(SeqCst) { self.rng.next_u64() % 100 } else { 100 };
            let count = |counter: &AtomicU64| counter.fetch_add(1, SeqCst);
            match dice {
                0..4 => {
                    count(&self.fault_counts.dropped_before);
                    return Ok(());
                }
                8..14 => {
                    count(&self.fault_counts.refused);
                    let size = SLOW_DOWN.len();
                    write!(answers, "HTTP/1.1 503 Slow Down\r\ncontent-length: {size}\r\n\r\n{SLOW_DOWN}")?;
                    continue;
                }
                14..20 => {
                    count(&self.fault_counts.delayed);
                    thread::sleep(MAX_DELAY);
                }
                _ => {}
            }
            if request.head.starts_with(b"PUT ") && String::from_utf8_lossy(&request.head).contains("/index/") {
                count(&self.fault_counts.index_writes);
            }
            let answer = self.forward(&request)?;
            if (4..8).contains(&dice) {
                count(&self.fault_counts.dropped_after);
                return Ok(());
            }
            answers.write_all(&answer)?;
            // The response has `Connection: close`.
            return Ok(());
        }
        Ok(())
    }

    /// Forwards a request to the store and returns the unchanged response.
    fn forward(&self, request: &Message) -> io::Result<Vec<u8>> {
        let mut store = TcpStream::connect(self.store)?;
        store.set_read_timeout(Some(IO_TIMEOUT))?;
        let end_of_line = request.head.iter().position(|b| *b == b'\n').map_or(0, |at| at + 1);
        let (line, headers) = request.head.split_at(end_of_line);
        store.write_all(&[line, b"Connection: close\r\n", headers, &request.body].concat())?;
        let mut answer = Vec::new();
        store.read_to_end(&mut answer)?;
        Ok(answer)
    }
}

impl Message {
    /// Reads a request. Returns `None` if the client closed the connection.
    fn read(from: &mut impl BufRead) -> io::Result<Option<Message>> {
        let (mut head, mut size) = (Vec::new(), 0);
        loop {
            let start = head.len();
            if from.read_until(b'\n', &mut head)? == 0 {
                return Ok(None);
            }
            let line = String::from_utf8_lossy(&head[start..]).to_ascii_lowercase();
            if let Some(length) = line.strip_prefix("content-length:") {
                size = length.trim().parse().map_err(io::Error::other)?;
            }
            if line.trim().is_empty() {
                break;
            }
        }
        let mut body = vec![0; size];
        from.read_exact(&mut body)?;
        Ok(Some(Message { head, body }))
    }
}
