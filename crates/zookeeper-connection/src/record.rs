//! Records of ZooKeeper's client protocol: big-endian numbers, and buffers, strings and lists after their length.

/// A record that is being written.
#[derive(Default)]
pub(super) struct Writer(pub(super) Vec<u8>);

impl Writer {
    pub(super) fn int(self, value: i32) -> Self {
        self.raw(&value.to_be_bytes())
    }

    pub(super) fn long(self, value: i64) -> Self {
        self.raw(&value.to_be_bytes())
    }

    pub(super) fn boolean(self, value: bool) -> Self {
        self.raw(&[u8::from(value)])
    }

    pub(super) fn length(self, length: usize) -> Self {
        self.int(i32::try_from(length).unwrap_or(i32::MAX))
    }

    pub(super) fn buffer(self, value: &[u8]) -> Self {
        self.length(value.len()).raw(value)
    }

    pub(super) fn text(self, value: &str) -> Self {
        self.buffer(value.as_bytes())
    }

    /// Adds bytes without a length.
    pub(super) fn raw(mut self, value: &[u8]) -> Self {
        self.0.extend(value);
        self
    }
}

/// The unread part of a record. `None` means that the record is too short, or has invalid text.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn int(&mut self) -> Option<i32> {
        self.take(4)?.try_into().ok().map(i32::from_be_bytes)
    }

    pub(super) fn long(&mut self) -> Option<i64> {
        self.take(8)?.try_into().ok().map(i64::from_be_bytes)
    }

    /// Reads a buffer. A length of -1 means an empty one.
    pub(super) fn buffer(&mut self) -> Option<&'a [u8]> {
        let length = self.int()?;
        self.take(usize::try_from(length.max(0)).ok()?)
    }

    pub(super) fn text(&mut self) -> Option<String> {
        String::from_utf8(self.buffer()?.to_vec()).ok()
    }

    pub(super) fn list<T>(&mut self, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        (0..self.int()?).map(|_| item(self)).collect()
    }

    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn what_is_written_is_read_back(number: i32, long: i64, data: Vec<u8>, names: Vec<String>) {
            let writer = Writer::default().int(number).long(long).buffer(&data).length(names.len());
            let record = names.iter().fold(writer, |writer, name| writer.text(name)).0;
            let mut reader = Reader(&record);
            prop_assert_eq!(reader.int(), Some(number));
            prop_assert_eq!(reader.long(), Some(long));
            prop_assert_eq!(reader.buffer(), Some(data.as_slice()));
            prop_assert_eq!(reader.list(Reader::text), Some(names));
            prop_assert!(reader.0.is_empty());
        }

        #[test]
        fn any_bytes_are_read_without_a_panic(record: Vec<u8>) {
            let mut reader = Reader(&record);
            let _ = (reader.list(Reader::text), reader.buffer(), reader.long());
        }
    }
}
