//! Writes protobuf fields straight into a reply, so that no message has to be built first.

pub trait Output {
    fn varint(&mut self, value: u64);
    fn number(&mut self, field: u64, value: i64);
    fn bytes(&mut self, field: u64, value: &[u8]);
    /// Writes what `write` adds, prefixed with its length.
    fn delimited<R>(&mut self, write: impl FnOnce(&mut Self) -> R) -> R;
    fn message<R>(&mut self, field: u64, write: impl FnOnce(&mut Self) -> R) -> R;
    /// Works like `message`, and is faster if the message has between 128 bytes and 16 KiB.
    fn long_message(&mut self, field: u64, write: impl FnOnce(&mut Self));
}

const DELIMITED: u64 = 2;

impl Output for Vec<u8> {
    #[inline]
    fn varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.push(value as u8);
    }

    #[inline]
    fn number(&mut self, field: u64, value: i64) {
        self.varint(field << 3);
        self.varint(value as u64);
    }

    #[inline]
    fn bytes(&mut self, field: u64, value: &[u8]) {
        self.varint(field << 3 | DELIMITED);
        self.varint(value.len() as u64);
        self.extend_from_slice(value);
    }

    #[inline]
    fn delimited<R>(&mut self, write: impl FnOnce(&mut Self) -> R) -> R {
        let start = self.len();
        self.push(0);
        let result = write(self);
        let end = self.len();
        let size = end - start - 1;
        self[start] = size as u8;
        if size >= 0x80 {
            // The length needs more than the one byte that was kept for it.
            self[start] |= 0x80;
            self.varint(size as u64 >> 7);
            let more = self.len() - end;
            self[start + 1..].rotate_right(more);
        }
        result
    }

    #[inline]
    fn message<R>(&mut self, field: u64, write: impl FnOnce(&mut Self) -> R) -> R {
        self.varint(field << 3 | DELIMITED);
        self.delimited(write)
    }

    #[inline]
    fn long_message(&mut self, field: u64, write: impl FnOnce(&mut Self)) {
        self.varint(field << 3 | DELIMITED);
        let start = self.len();
        self.extend([0; 2]);
        write(self);
        let size = self.len() - start - 2;
        if (1 << 7..1 << 14).contains(&size) {
            (self[start], self[start + 1]) = (size as u8 | 0x80, (size >> 7) as u8);
        } else {
            let mut length = vec![];
            length.varint(size as u64);
            self.splice(start..start + 2, length);
        }
    }
}
