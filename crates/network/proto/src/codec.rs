//! The codec of RPC messages. Unlike tonic-prost, it reports undecodable requests as `invalid_argument`.

use std::marker::PhantomData;

use prost::{DecodeError, Message};
use tonic::Status;
use tonic::codec::{DecodeBuf, Decoder, EncodeBuf, Encoder};

/// Named by the generated code of every service.
#[derive(Debug)]
pub struct Codec<T, U>(PhantomData<(T, U)>);

impl<T, U> Default for Codec<T, U> {
    fn default() -> Self {
        Codec(PhantomData)
    }
}

impl<T: Message + Send + 'static, U: Message + Default + Send + 'static> tonic::codec::Codec for Codec<T, U> {
    type Encode = T;
    type Decode = U;
    type Encoder = MessageWriter<T>;
    type Decoder = MessageReader<U>;

    fn encoder(&mut self) -> Self::Encoder {
        MessageWriter(PhantomData)
    }

    fn decoder(&mut self) -> Self::Decoder {
        MessageReader(PhantomData)
    }
}

#[derive(Debug)]
pub struct MessageWriter<T>(PhantomData<T>);

impl<T: Message> Encoder for MessageWriter<T> {
    type Item = T;
    type Error = Status;

    fn encode(&mut self, message: T, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        // Once, and not by doubling: answers can be many megabytes.
        buffer.reserve(message.encoded_len());
        message.encode(buffer).map_err(|e| Status::internal(format!("cannot encode the answer: {e}")))
    }
}

#[derive(Debug)]
pub struct MessageReader<U>(PhantomData<U>);

impl<U: Message + Default> Decoder for MessageReader<U> {
    type Item = U;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<U>, Status> {
        U::decode(buffer).map(Some).map_err(|e| undecodable(&e))
    }
}

/// The status for an undecodable message.
fn undecodable(why: &DecodeError) -> Status {
    Status::invalid_argument(format!("cannot decode the message: {why}"))
}
