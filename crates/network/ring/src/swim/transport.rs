//! The transport of `memberlist`, with every message in an [`Envelope`].
//!
//! The encryption of `memberlist` itself cannot be turned on in a running cluster: a node decrypts only if it also
//! encrypts.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use memberlist::agnostic::RuntimeLite;
use memberlist::proto::{Payload, ProtoWriter};
use memberlist::tokio::{TokioNetTransport, TokioRuntime, TokioSocketAddrResolver, TokioTcp};
use memberlist::transport::{
    Connection, Packet, PacketSubscriber, StreamSubscriber, Transport, packet_stream, promised_stream,
};
use smol_str::SmolStr;

use super::envelope::{Envelope, Reader};

/// Packets that are checked and wait for the protocol. The inner transport has the main queue.
const QUEUED_PACKETS: usize = 16;

type Inner = TokioNetTransport<SmolStr, TokioSocketAddrResolver, TokioTcp>;
type InnerStream = <Inner as Transport>::Connection;
type Error = <Inner as Transport>::Error;
type Instant = <TokioRuntime as RuntimeLite>::Instant;

/// Clones share the sockets, which outlast each instance of `memberlist`.
#[derive(Clone)]
pub(super) struct EnvelopeTransport {
    inner: Arc<Inner>,
    envelope: Arc<Envelope>,
    packets: PacketSubscriber<SocketAddr, Instant>,
    streams: StreamSubscriber<SocketAddr, Stream>,
}

impl EnvelopeTransport {
    /// The two tasks end when the inner transport stops.
    pub(super) async fn bind(options: <Inner as Transport>::Options, envelope: Arc<Envelope>) -> Result<Self, Error> {
        let inner = Arc::new(Inner::new(options).await?);
        let (received, (checked, packets)) = (inner.packet(), packet_stream::<Self>(QUEUED_PACKETS));
        let opener = envelope.clone();
        tokio::spawn(async move {
            while let Ok((from, time, packet)) = received.recv().await.map(Packet::into_components) {
                #[cfg(debug_assertions)]
                fail::fail_point!("gossip-socket");
                if let Ok(message) = opener.open_packet(from, packet) {
                    drop(checked.send(Packet::new(from, time, message)).await);
                }
            }
        });
        let (accepted, (wrapped, streams)) = (inner.stream(), promised_stream::<Self>());
        tokio::spawn(async move {
            while let Ok((from, stream)) = accepted.recv().await {
                drop(wrapped.send(from, Stream(stream)).await);
            }
        });
        Ok(EnvelopeTransport { inner, envelope, packets, streams })
    }

    /// Whether nothing can arrive any more, because a task that reads the sockets has ended.
    pub(super) fn is_closed(&self) -> bool {
        self.packets.is_closed() || self.streams.is_closed()
    }

    pub(super) async fn close(&self) -> Result<(), Error> {
        // Closed queues cannot block the tasks that the inner transport waits for.
        self.packets.close();
        self.streams.close();
        self.inner.shutdown().await
    }
}

impl Transport for EnvelopeTransport {
    type Error = Error;
    type Id = SmolStr;
    type Address = SocketAddr;
    type ResolvedAddress = SocketAddr;
    type Resolver = TokioSocketAddrResolver;
    type Connection = Stream;
    type Runtime = TokioRuntime;
    type Options = Self;

    async fn new(bound: Self) -> Result<Self, Error> {
        Ok(bound)
    }

    /// `memberlist` calls this before it reads a message from a stream.
    async fn read(&self, from: &SocketAddr, reader: &mut <Stream as Connection>::Reader) -> Result<usize, Error> {
        self.envelope.open_stream(*from, reader).await?;
        Ok(0)
    }

    async fn write(&self, writer: &mut <Stream as Connection>::Writer, payload: Payload) -> Result<usize, Error> {
        let encrypted = self.envelope.for_stream(payload.as_slice())?;
        let bytes = encrypted.as_deref().unwrap_or(payload.as_slice());
        ProtoWriter::write_all(writer, bytes).await?;
        ProtoWriter::flush(writer).await?;
        Ok(bytes.len())
    }

    async fn send_to(&self, address: &SocketAddr, mut packet: Payload) -> Result<(usize, Instant), Error> {
        if let Some(encrypted) = self.envelope.for_packet(packet.as_slice())? {
            packet = Payload::new(0, encrypted.len());
            packet.data_mut().copy_from_slice(&encrypted);
        }
        self.inner.send_to(address, packet).await
    }

    async fn open(&self, address: &SocketAddr, deadline: Instant) -> Result<Stream, Error> {
        self.inner.open(address, deadline).await.map(Stream)
    }

    fn packet(&self) -> PacketSubscriber<SocketAddr, Instant> {
        self.packets.clone()
    }

    fn stream(&self) -> StreamSubscriber<SocketAddr, Stream> {
        self.streams.clone()
    }

    fn max_packet_size(&self) -> usize {
        self.inner.max_packet_size() - self.envelope.packet_overhead()
    }

    async fn resolve(&self, address: &SocketAddr) -> Result<SocketAddr, Error> {
        self.inner.resolve(address).await
    }

    fn local_id(&self) -> &SmolStr {
        self.inner.local_id()
    }

    fn local_address(&self) -> &SocketAddr {
        self.inner.local_address()
    }

    fn advertise_address(&self) -> &SocketAddr {
        self.inner.advertise_address()
    }

    fn header_overhead(&self) -> usize {
        self.inner.header_overhead()
    }

    fn blocked_address(&self, address: &SocketAddr) -> Result<(), Error> {
        self.inner.blocked_address(address)
    }

    fn packet_reliable(&self) -> bool {
        self.inner.packet_reliable()
    }

    fn packet_secure(&self) -> bool {
        self.inner.packet_secure()
    }

    fn stream_secure(&self) -> bool {
        self.inner.stream_secure()
    }

    /// The sockets stay open for the next instance.
    async fn shutdown(&self) -> Result<(), Error> {
        Ok(())
    }
}

/// `memberlist` reads and writes only the halves of a stream. The other methods would bypass the envelope, and fail.
pub(super) struct Stream(InnerStream);

impl Connection for Stream {
    type Reader = Reader<<InnerStream as Connection>::Reader>;
    type Writer = <InnerStream as Connection>::Writer;

    fn split(self) -> (Self::Reader, Self::Writer) {
        let (reader, writer) = self.0.split();
        (Reader::new(reader), writer)
    }

    async fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn read_exact(&mut self, _: &mut [u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn peek(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn peek_exact(&mut self, _: &mut [u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn write_all(&mut self, _: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn flush(&mut self) -> io::Result<()> {
        Connection::flush(&mut self.0).await
    }

    async fn close(&mut self) -> io::Result<()> {
        Connection::close(&mut self.0).await
    }
}
