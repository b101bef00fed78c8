//! Detects the revision of opentelemetry-proto of a request from its fields.
//!
//! The package name is the same in all revisions, and only senders since 1.12 declare the version in a header. These
//! fields have changed (1.4 is like 1.5, 1.8 is like 1.9, and 1.11 and 1.12 are like 1.10):
//!
//! | | 1.5 | 1.6 | 1.7 | 1.9 | 1.10 |
//! |---|---|---|---|---|---|
//! | location of the tables | each profile | the request | its field 2 | its field 2 | its field 2 |
//! | attribute keys | text | text | text | indexes | indexes |
//! | Profile, location indices | 5 | 3 | 3 | – | – |
//! | … time, duration, period type, period | 11 12 13 14 | 4 5 6 7 | 4 5 6 7 | 3 4 5 6 | 3 4 5 6 |
//! | Sample, stack | start 1, length 2 | start 1, length 2 | start 1, length 2 | index 1 | index 1 |
//! | … values, attributes, link, times | 3 4 5 6 | 3 4 5 6 | 3 4 5 6 | 2 3 4 5 | 4 2 3 5 |

use flamestore_codec::fields::{Broken, FieldValue, Fields, messages};

/// See the table above. Later revisions are greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Revision {
    V1_5,
    V1_6,
    V1_7,
    V1_9,
    V1_10,
}

/// Maximum number of dictionary messages. A request has one dictionary, but protobuf allows splitting it.
const MAX_DICTIONARIES: usize = 1 << 10;

/// The top-level fields of a request.
pub(super) struct Request<'a> {
    /// The whole request. Resources are field 1.
    pub(super) body: &'a [u8],
    /// The messages with tables. This is the request itself in 1.6, and otherwise normally one message.
    pub(super) dictionaries: Vec<&'a [u8]>,
    pub(super) has_own_tables: bool,
}

impl<'a> Request<'a> {
    pub(super) fn read(body: &'a [u8]) -> Result<Self, Broken> {
        let mut request = Request { body, dictionaries: Vec::new(), has_own_tables: false };
        for field in Fields::of(body) {
            match field? {
                (2, FieldValue::Bytes(_)) if request.dictionaries.len() == MAX_DICTIONARIES => {
                    return Err(Broken("it has too many dictionaries"));
                }
                (2, FieldValue::Bytes(message)) => request.dictionaries.push(message),
                (3..=8, FieldValue::Bytes(_)) => request.has_own_tables = true,
                _ => {}
            }
        }
        if request.has_own_tables {
            request.dictionaries = vec![body];
        }
        Ok(request)
    }
}

impl Revision {
    /// Detects the revision of a request. Returns `None` if it has no tables, so that its profiles cannot be decoded.
    pub(super) fn of(request: &Request<'_>) -> Result<Option<Revision>, Broken> {
        if request.has_own_tables {
            return Ok(Some(Revision::V1_6));
        }
        let mut evidence = Evidence { lengths: Lengths::of(&request.dictionaries)?, ..Evidence::default() };
        for message in messages(request.body, 1) {
            evidence.examine_resource(message)?;
            if evidence.decided() {
                break;
            }
        }
        if request.dictionaries.is_empty() {
            return Ok(evidence.has_tables_in_profile.then_some(Revision::V1_5));
        }
        let is_old = match evidence.is_old {
            Some(is_old) => is_old,
            None => has_text_keys(&request.dictionaries)?,
        };
        Ok(Some(match is_old {
            true => Revision::V1_7,
            false if evidence.against_1_9 < evidence.against_1_10 => Revision::V1_9,
            false => Revision::V1_10,
        }))
    }

    pub(super) fn has_stack_table(self) -> bool {
        self >= Revision::V1_9
    }
}

/// The lengths of the link table and the attribute table.
#[derive(Debug, Clone, Copy, Default)]
struct Lengths {
    links: usize,
    attributes: usize,
}

impl Lengths {
    fn of(dictionaries: &[&[u8]]) -> Result<Self, Broken> {
        let mut lengths = Lengths::default();
        for dictionary in dictionaries {
            for field in Fields::of(dictionary) {
                match field?.0 {
                    4 => lengths.links += 1,
                    6 => lengths.attributes += 1,
                    _ => {}
                }
            }
        }
        Ok(lengths)
    }
}

/// Maximum number of samples that are examined to distinguish 1.9 from 1.10, whose fields have the same numbers.
const MAX_SAMPLES: u32 = 1 << 10;
/// The weight of a contradiction in the wire types. One is sufficient for a decision.
const IMPOSSIBLE: u32 = 1 << 16;

#[derive(Default)]
struct Evidence {
    has_tables_in_profile: bool,
    /// True up to 1.7, false since 1.8.
    is_old: Option<bool>,
    lengths: Lengths,
    samples: u32,
    /// Weight of the contradictions if the samples are decoded as this revision.
    against_1_9: u32,
    against_1_10: u32,
}

impl Evidence {
    fn decided(&self) -> bool {
        self.has_tables_in_profile
            || self.is_old == Some(true)
            || self.samples >= MAX_SAMPLES
            || self.against_1_9.abs_diff(self.against_1_10) >= IMPOSSIBLE
    }

    fn examine_resource(&mut self, message: &[u8]) -> Result<(), Broken> {
        for field in Fields::of(message) {
            let (2, FieldValue::Bytes(scope)) = field? else { continue };
            for field in Fields::of(scope) {
                let (2, FieldValue::Bytes(profile)) = field? else { continue };
                self.examine_profile(profile)?;
                if self.decided() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    fn examine_profile(&mut self, message: &[u8]) -> Result<(), Broken> {
        for field in Fields::of(message) {
            match field? {
                (4, FieldValue::Bytes(_)) => self.has_tables_in_profile = true,
                (3, FieldValue::Fixed64(_)) | (5, FieldValue::Bytes(_)) | (6, FieldValue::Varint(_)) => {
                    self.is_old = Some(false)
                }
                (3, _) | (5, FieldValue::Varint(_)) | (6, FieldValue::Bytes(_)) => {
                    self.is_old = self.is_old.or(Some(true))
                }
                _ => {}
            }
        }
        if self.has_tables_in_profile || self.is_old == Some(true) {
            return Ok(());
        }
        for field in Fields::of(message) {
            let (2, FieldValue::Bytes(sample)) = field? else { continue };
            let shape = Shape::of(sample)?;
            self.against_1_9 += self.against(&shape.numbers[0], &shape.numbers[1], &shape.numbers[2], shape.times);
            self.against_1_10 += self.against(&shape.numbers[2], &shape.numbers[0], &shape.numbers[1], shape.times);
            self.samples += 1;
            if self.decided() {
                break;
            }
        }
        Ok(())
    }

    /// Returns the weight of the contradictions in a sample with these values, attributes and link.
    fn against(&self, values: &Repeated, attributes: &Repeated, link: &Repeated, times: usize) -> u32 {
        let is_link = !link.is_packed && link.numbers.len() <= 1;
        let points = |numbers: &[u64], length: usize| numbers.iter().all(|n| *n < length.max(1) as u64);
        let values = values.numbers.len();
        u32::from(!is_link) * IMPOSSIBLE
            + u32::from(!points(&link.numbers, self.lengths.links))
            + u32::from(!points(&attributes.numbers, self.lengths.attributes))
            // A sample has values, times or both. If it has both, their numbers are equal.
            + u32::from(values == 0 && times == 0) * 2
            + u32::from(values != 0 && times != 0 && values != times)
    }
}

/// The numbers of one field, which may be packed or not.
#[derive(Debug, Default)]
struct Repeated {
    numbers: Vec<u64>,
    is_packed: bool,
}

/// Fields 2, 3 and 4 of a sample, and the number of times in field 5.
#[derive(Debug, Default)]
struct Shape {
    numbers: [Repeated; 3],
    times: usize,
}

impl Shape {
    fn of(sample: &[u8]) -> Result<Shape, Broken> {
        let mut shape = Shape::default();
        for field in Fields::of(sample) {
            match field? {
                (5, FieldValue::Bytes(packed)) => shape.times += packed.len() / 8,
                (5, _) => shape.times += 1,
                (number @ 2..=4, value) => {
                    let Some(field) = shape.numbers.get_mut(number as usize - 2) else { continue };
                    field.is_packed |= matches!(value, FieldValue::Bytes(_));
                    value.numbers(&mut field.numbers)?;
                }
                _ => {}
            }
        }
        Ok(shape)
    }
}

/// Returns whether the keys in the attribute table are texts.
fn has_text_keys(dictionaries: &[&[u8]]) -> Result<bool, Broken> {
    for dictionary in dictionaries {
        for field in Fields::of(dictionary) {
            let (6, FieldValue::Bytes(attribute)) = field? else { continue };
            for field in Fields::of(attribute) {
                if let (1, key) = field? {
                    return Ok(matches!(key, FieldValue::Bytes(_)));
                }
            }
        }
    }
    Ok(false)
}
