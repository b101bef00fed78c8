//! A value that is built from files, and built again when their content changes.

use std::fmt::Display;
use std::fs::File;
use std::io::Read;
use std::sync::Arc;

use flamestore_codec::text::{UTF_8, to_utf8};
use flamestore_config::sections::{TextPlace, TextSource};
use flamestore_model::Fault;
use parking_lot::Mutex;
use tokio::sync::watch;

/// Maximum size of a file. A bundle of all public CAs has about 200 KiB.
const MAX_BYTES: u64 = 4 << 20;

/// The content of each source that a value was built from.
#[derive(Default)]
pub(crate) struct Inputs(Vec<(TextSource, Vec<u8>)>);

impl Inputs {
    /// Returns the lines of a text, without white space around them. Its comments may have any encoding.
    pub(crate) fn lines(&mut self, source: &TextSource) -> Result<Vec<String>, Fault> {
        let bytes = read(source)?;
        let text = String::from_utf8_lossy(&to_utf8(&bytes, UTF_8)).into_owned();
        self.0.push((source.clone(), bytes));
        if text.contains('\0') {
            return Err(invalid(
                source,
                "is not UTF-8 text: save it as UTF-8, and certificates and keys in PEM format",
            ));
        }
        // Files that were concatenated have a byte-order mark in the middle.
        Ok(text.split(['\r', '\n']).map(|line| line.trim_start_matches('\u{feff}').trim_ascii().to_owned()).collect())
    }

    fn are_current(&self) -> bool {
        self.0.iter().all(|(source, bytes)| read(source).is_ok_and(|now| now == *bytes))
    }
}

fn read(source: &TextSource) -> Result<Vec<u8>, Fault> {
    let path = match &source.place {
        TextPlace::File(path) => path,
        TextPlace::Inline(text) => return Ok(text.expose().into()),
    };
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes)) {
        Ok(size) if size as u64 <= MAX_BYTES => Ok(bytes),
        Ok(_) => Err(invalid(source, format_args!("is larger than {MAX_BYTES} bytes"))),
        Err(error) => Err(invalid(source, format_args!("cannot be read: {error}"))),
    }
}

/// Returns an error that names the key and the file. `problem` must not quote the content.
pub(crate) fn invalid(source: &TextSource, problem: impl Display) -> Fault {
    Fault::invalid(match &source.place {
        TextPlace::File(path) => format!("{}: {} {problem}", source.config_key, path.display()),
        TextPlace::Inline(_) => format!("{}: the value {problem}", source.config_key),
    })
}

type Build<T> = Box<dyn Fn(&mut Inputs) -> Result<T, Fault> + Send + Sync>;

pub(crate) struct Reloaded<T> {
    build: Build<T>,
    inputs: Mutex<Inputs>,
    current: watch::Sender<Arc<T>>,
}

impl<T> Reloaded<T> {
    pub(crate) fn new(build: impl Fn(&mut Inputs) -> Result<T, Fault> + Send + Sync + 'static) -> Result<Self, Fault> {
        let mut inputs = Inputs::default();
        let current = watch::Sender::new(Arc::new(build(&mut inputs)?));
        Ok(Reloaded { build: Box::new(build), inputs: Mutex::new(inputs), current })
    }

    pub(crate) fn get(&self) -> Arc<T> {
        self.current.borrow().clone()
    }

    pub(crate) fn subscribe(&self) -> watch::Receiver<Arc<T>> {
        self.current.subscribe()
    }

    /// Returns whether the value has changed. Blocks on the disk.
    pub(crate) fn reload(&self) -> Result<bool, Fault> {
        let mut inputs = self.inputs.lock();
        if inputs.are_current() {
            return Ok(false);
        }
        let mut new_inputs = Inputs::default();
        self.current.send_replace(Arc::new((self.build)(&mut new_inputs)?));
        *inputs = new_inputs;
        Ok(true)
    }
}
