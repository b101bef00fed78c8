//! Rejects binary messages with unknown fields in filters, like the JSON reader.

use flamestore_codec::fields::{FieldValue, Fields};
use flamestore_model::Fault;

use super::schema::{MessageIndex, Schema, Shape};

/// Maximum depth at which filters are searched. No message of the API has a filter at a greater depth.
const MAX_DEPTH: usize = 8;

impl Schema {
    /// Whether a message is a filter or contains one.
    pub(crate) fn has_filter(&self, message: MessageIndex) -> bool {
        self.has_filter_within(message.0, MAX_DEPTH)
    }

    fn has_filter_within(&self, message: usize, depth: usize) -> bool {
        let Some(message) = self.messages.get(message) else { return false };
        let mut inner = message.fields.iter().filter_map(|field| field.shape.message());
        message.strict || (depth > 0 && inner.any(|inner| self.has_filter_within(inner, depth - 1)))
    }

    /// Checks that the filters in a message have no unknown fields. Ignores malformed messages, because the decoder
    /// reports them.
    ///
    /// # Errors
    /// `Invalid`, with the number of the unknown field.
    pub(crate) fn check_filters(&self, message: MessageIndex, wire: &[u8]) -> Result<(), Fault> {
        self.check_within(message.0, wire, MAX_DEPTH)
    }

    fn check_within(&self, index: usize, wire: &[u8], depth: usize) -> Result<(), Fault> {
        let Some(message) = self.messages.get(index) else { return Ok(()) };
        for (number, value) in Fields::of(wire).flatten() {
            match message.field(number) {
                None if message.strict => {
                    return Err(Fault::invalid(format!(
                        "unknown field {number} in a filter ({}): this server does not support it",
                        message.name
                    )));
                }
                Some((_, field)) if depth > 0 => {
                    if let (Some(inner), FieldValue::Bytes(value)) = (field.shape.message(), value) {
                        self.check_within(inner, value, depth - 1)?;
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }
}

impl Shape {
    fn message(self) -> Option<usize> {
        match self {
            Shape::Message(index) => Some(index),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_proto::{DESCRIPTOR_SET, querier, types};
    use prost::Message;

    use super::*;

    /// Appends an unknown field to a message.
    fn with_unknown_field(mut message: Vec<u8>) -> Vec<u8> {
        message.extend([15 << 3 | 2, 1, b'x']);
        message
    }

    fn field(number: u8, value: &[u8]) -> Vec<u8> {
        [&[number << 3 | 2, value.len() as u8][..], value].concat()
    }

    #[test]
    fn only_unknown_fields_of_filters_are_rejected() {
        let (schema, _) = Schema::from_descriptor_sets(&[DESCRIPTOR_SET]).unwrap();
        let find = |name| schema.find(name).unwrap();
        let (merge, diff) = (find("querier.v1.SelectMergeStacktracesRequest"), find("querier.v1.DiffRequest"));
        assert!(schema.has_filter(merge) && schema.has_filter(diff) && !schema.has_filter(find("push.v1.PushRequest")));

        let filter = types::v1::FrameFilter { include_function_names: vec!["main".into()], ..Default::default() };
        let selector = types::v1::StackTraceSelector { frame_filter: Some(filter.clone()), ..Default::default() };
        let request = querier::v1::SelectMergeStacktracesRequest {
            label_selector: "{}".into(),
            stack_trace_selector: Some(selector.clone()),
            ..Default::default()
        };
        assert!(schema.check_filters(merge, &with_unknown_field(request.encode_to_vec())).is_ok());
        // The selector is field 7 of the request, the frame filter field 3 of the selector.
        let of_selector = field(7, &with_unknown_field(selector.encode_to_vec()));
        let of_filter = field(7, &field(3, &with_unknown_field(filter.encode_to_vec())));
        for (request, name) in [(&of_selector, "StackTraceSelector"), (&of_filter, "FrameFilter")] {
            for (message, request) in [(merge, request.clone()), (diff, field(1, request))] {
                let fault = schema.check_filters(message, &request).unwrap_err();
                assert!(fault.message.contains("unknown field 15") && fault.message.contains(name), "{fault}");
            }
        }
        // The decoder reports malformed messages.
        assert!(schema.check_filters(merge, &[0xff; 3]).is_ok());
    }
}
