//! Encodes values for other processes as MessagePack. Fields have names, so a version can add optional ones.

use flamestore_model::Fault;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub fn pack<T: Serialize>(value: &T) -> Result<Vec<u8>, Fault> {
    rmp_serde::to_vec_named(value).map_err(|e| Fault::internal("cannot encode a message").caused_by(e))
}

pub fn unpack<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Fault> {
    rmp_serde::from_slice(bytes).map_err(|e| {
        Fault::corrupt("a message from another process cannot be decoded: its version may be incompatible").caused_by(e)
    })
}
