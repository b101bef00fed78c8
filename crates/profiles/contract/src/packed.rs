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

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::quantity::Summary;
    use flamestore_model::marks::{Mark, Marks};
    use serde::Deserialize;

    use super::*;

    #[test]
    fn version_0_6_reads_the_marks_that_it_knows() {
        #[derive(Serialize, Deserialize)]
        struct OldSummary {
            marks: u16,
        }
        let summary = Summary { marks: Marks::from_iter([Mark::ASSUMED_RATE, Mark::CUT_STACKS]), ..Summary::default() };
        let bytes = pack(&summary).unwrap();
        assert_eq!(unpack::<Summary>(&bytes).unwrap(), summary);
        let old: OldSummary = unpack(&bytes).unwrap();
        assert_eq!(unpack::<Summary>(&pack(&old).unwrap()).unwrap().marks, Marks::from_iter([Mark::ASSUMED_RATE]));
    }
}
