//! Reads every row of a RocksDB table file, including the deleted and overwritten ones that a database would hide.

const MAGIC: u64 = 0x88e2_41b7_85f4_cff7;
const FOOTER_BYTES: usize = 53;
const LZ4: u8 = 4;

/// A row's key, without its sequence number, and its value.
pub type Row = (Vec<u8>, Vec<u8>);

/// `None` when the bytes are no complete table.
pub fn rows(file: &[u8]) -> Option<Vec<Row>> {
    file.ends_with(&MAGIC.to_le_bytes()).then_some(())?;
    let mut footer = &file[file.len() - FOOTER_BYTES + 1..];
    let [_metaindex, index] = [(); 2].map(|()| handle(&mut footer));
    // The store's tables have an index of two levels.
    let partitions = handles(&block(file, index));
    let blocks = partitions.into_iter().flat_map(|partition| handles(&block(file, partition)));
    Some(blocks.flat_map(|at| entries(&block(file, at))).collect())
}

fn varint(bytes: &mut &[u8]) -> usize {
    let length = bytes.iter().position(|byte| byte & 0x80 == 0).unwrap() + 1;
    take(bytes, length).iter().rev().fold(0, |number, byte| number << 7 | usize::from(byte & 0x7f))
}

fn take<'a>(bytes: &mut &'a [u8], count: usize) -> &'a [u8] {
    bytes.split_off(..count).unwrap()
}

fn handle(bytes: &mut &[u8]) -> (usize, usize) {
    (varint(bytes), varint(bytes))
}

/// A block's entries, decompressed and without the restart points after them.
fn block(file: &[u8], (offset, length): (usize, usize)) -> Vec<u8> {
    let stored = &file[offset..offset + length];
    let mut block = match file[offset + length] {
        0 => stored.to_vec(),
        LZ4 => decompress(stored),
        other => panic!("a table has compression {other}"),
    };
    let restarts = u32::from_le_bytes(*block.last_chunk().unwrap()) as usize;
    block.truncate(block.len() - 4 * (restarts + 1));
    block
}

/// Each entry of an index is a restart point, so it shares nothing with the one before.
fn handles(mut index: &[u8]) -> Vec<(usize, usize)> {
    let mut found = Vec::new();
    while !index.is_empty() {
        let (shared, own) = (varint(&mut index), varint(&mut index));
        assert_eq!(shared, 0);
        take(&mut index, own);
        found.push(handle(&mut index));
    }
    found
}

fn entries(mut block: &[u8]) -> Vec<Row> {
    let (mut key, mut rows) = (Vec::new(), Vec::new());
    while !block.is_empty() {
        let [shared, own, length] = [(); 3].map(|()| varint(&mut block));
        key.truncate(shared);
        key.extend(take(&mut block, own));
        rows.push((key[..key.len() - 8].to_vec(), take(&mut block, length).to_vec()));
    }
    rows
}

fn decompress(mut bytes: &[u8]) -> Vec<u8> {
    let length = |first: u8, bytes: &mut &[u8]| {
        let more = if first == 15 { bytes.iter().position(|byte| *byte != 255).unwrap() + 1 } else { 0 };
        take(bytes, more).iter().fold(usize::from(first), |sum, byte| sum + usize::from(*byte))
    };
    let (size, mut plain) = (varint(&mut bytes), Vec::new());
    while !bytes.is_empty() {
        let token = take(&mut bytes, 1)[0];
        let literals = length(token >> 4, &mut bytes);
        plain.extend(take(&mut bytes, literals));
        if !bytes.is_empty() {
            let back = usize::from(u16::from_le_bytes(take(&mut bytes, 2).try_into().unwrap()));
            (0..length(token & 15, &mut bytes) + 4).for_each(|_| plain.push(plain[plain.len() - back]));
        }
    }
    assert_eq!(plain.len(), size);
    plain
}
