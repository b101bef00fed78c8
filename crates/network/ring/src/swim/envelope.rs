//! Encrypts and authenticates gossip with the secret of the cluster.
//!
//! An encrypted packet is [`MARK`] and the ciphertext. On a stream, the length of the ciphertext stands between them.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use flamestore_trust::ClusterSecret;
use memberlist::proto::ProtoReader;

/// No message of `memberlist` begins with this byte. Another format of the envelope needs another mark.
const MARK: u8 = 0xf1;
/// Maximum size of a message on a stream. The state of a member has less than 1 KiB.
const MAX_STREAM_BYTES: usize = 8 << 20;
/// A message is read in parts of this size, so that its claimed length alone takes no memory.
const PART_BYTES: usize = 16 << 10;

pub(super) struct Envelope {
    secret: Option<Arc<ClusterSecret>>,
}

impl Envelope {
    pub(super) fn new(secret: Option<Arc<ClusterSecret>>) -> Self {
        Envelope { secret }
    }

    /// Bytes that encryption adds to a packet.
    pub(super) fn packet_overhead(&self) -> usize {
        self.sent_secret().map_or(0, |_| 1 + ClusterSecret::OVERHEAD_BYTES)
    }

    /// Returns `None` if the message is sent as it is.
    pub(super) fn for_packet(&self, message: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let Some(secret) = self.sent_secret() else { return Ok(None) };
        Ok(Some([&[MARK][..], &secret.encrypt(message)?].concat()))
    }

    /// Returns `None` if the message is sent as it is.
    pub(super) fn for_stream(&self, message: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let Some(secret) = self.sent_secret() else { return Ok(None) };
        let encrypted = secret.encrypt(message)?;
        let length = u32::try_from(encrypted.len()).map_err(io::Error::other)?;
        Ok(Some([&[MARK][..], &length.to_be_bytes(), &encrypted].concat()))
    }

    pub(super) fn open_packet(&self, from: SocketAddr, packet: Bytes) -> io::Result<Bytes> {
        match packet.split_first() {
            Some((&MARK, encrypted)) => self.decrypt(from, encrypted),
            _ => self.allow_plain(from).map(|()| packet),
        }
    }

    /// Checks the next message of a stream. After that, `reader` returns it as plain text.
    pub(super) async fn open_stream(&self, from: SocketAddr, reader: &mut Reader<impl ProtoReader>) -> io::Result<()> {
        let (mut mark, mut length) = ([0], [0; 4]);
        reader.stream.peek_exact(&mut mark).await?;
        if mark != [MARK] {
            reader.decrypted = None;
            return self.allow_plain(from);
        }
        reader.stream.read_exact(&mut mark).await?;
        reader.stream.read_exact(&mut length).await?;
        let length = u32::from_be_bytes(length) as usize;
        if length > MAX_STREAM_BYTES {
            return Err(Self::refuse(from, "the message is too large"));
        }
        let mut encrypted = Vec::new();
        while encrypted.len() < length {
            let start = encrypted.len();
            encrypted.resize(length.min(start + PART_BYTES), 0);
            reader.stream.read_exact(&mut encrypted[start..]).await?;
        }
        reader.decrypted = Some(self.decrypt(from, &encrypted)?);
        Ok(())
    }

    fn sent_secret(&self) -> Option<&ClusterSecret> {
        self.secret.as_deref().filter(|secret| secret.is_sent())
    }

    fn decrypt(&self, from: SocketAddr, encrypted: &[u8]) -> io::Result<Bytes> {
        let Some(secret) = &self.secret else {
            return Err(Self::refuse(from, "it is encrypted, and this process has no cluster.secret_file"));
        };
        let decrypted = secret.decrypt(encrypted).map(Bytes::from);
        decrypted.ok_or_else(|| Self::refuse(from, "its secret is not in cluster.secret_file"))
    }

    fn allow_plain(&self, from: SocketAddr) -> io::Result<()> {
        match &self.secret {
            Some(secret) if secret.is_required() => Err(Self::refuse(from, "it is not encrypted")),
            _ => Ok(()),
        }
    }

    fn refuse(address: SocketAddr, reason: &'static str) -> io::Error {
        tracing::warn!(%address, reason, "refused gossip");
        io::Error::new(io::ErrorKind::PermissionDenied, reason)
    }
}

/// Reads a decrypted message, or else the stream itself.
pub(super) struct Reader<R> {
    stream: R,
    decrypted: Option<Bytes>,
}

impl<R> Reader<R> {
    pub(super) fn new(stream: R) -> Self {
        // Nothing can be read before `open_stream` has allowed it.
        Reader { stream, decrypted: Some(Bytes::new()) }
    }
}

impl<R: ProtoReader> ProtoReader for Reader<R> {
    async fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        match &mut self.decrypted {
            Some(message) => io::Read::read(&mut message.reader(), buf),
            None => self.stream.read(buf).await,
        }
    }

    async fn read_exact(&mut self, buf: &mut [u8]) -> io::Result<()> {
        match &mut self.decrypted {
            Some(message) => io::Read::read_exact(&mut message.reader(), buf),
            None => self.stream.read_exact(buf).await,
        }
    }

    async fn peek(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        match &self.decrypted {
            Some(message) => io::Read::read(&mut &message[..], buf),
            None => self.stream.peek(buf).await,
        }
    }

    async fn peek_exact(&mut self, buf: &mut [u8]) -> io::Result<()> {
        match &self.decrypted {
            Some(message) => io::Read::read_exact(&mut &message[..], buf),
            None => self.stream.peek_exact(buf).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_config::sections::{ClusterSection, SecretMode};

    use super::*;

    #[test]
    fn packets_are_encrypted_and_plain_ones_are_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "the secret of the cluster").unwrap();
        let section = ClusterSection { secret_file: Some(file.path().into()), secret_mode: SecretMode::Require };
        let envelope = Envelope::new(ClusterSecret::load(&section).unwrap().map(Arc::new));
        let open = |packet: &[u8]| envelope.open_packet(([127, 0, 0, 1], 1).into(), packet.to_vec().into()).ok();
        let packet = envelope.for_packet(b"ingester").unwrap().unwrap();
        assert_eq!(packet.len(), 8 + envelope.packet_overhead());
        assert!(packet.windows(8).all(|part| part != b"ingester"));
        assert_eq!(open(&packet).unwrap(), "ingester");
        assert_eq!([open(b"ingester"), open(&[MARK]), open(&[])], [None, None, None]);
    }
}
