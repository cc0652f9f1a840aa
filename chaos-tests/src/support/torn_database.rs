//! What power loss does to RocksDB: all that is not flushed is gone, and a flush may be half done.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_node::store::Store;

use super::dice::Dice;

type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Ends a store that nobody else holds. Closing flushes it; of that flush any beginning may be left, and nothing after a hard loss of power.
pub fn tear_database(store: Arc<Store>, data_dir: &Path, dice: &mut Dice, hard: bool) {
    let folder = data_dir.join("db").join(&store.view().name);
    // A compaction may be at work.
    let before = std::iter::repeat_with(|| files(&folder)).find(|read| *read == files(&folder)).unwrap();
    drop(Arc::into_inner(store).expect("nobody else holds the store"));
    if !hard && dice.below(3) == 0 {
        return;
    }
    let after = files(&folder);
    // A compaction may have followed the flush and removed its tables: then no state in between can be put together.
    let is_table = |path: &&PathBuf| path.extension().is_some_and(|extension| extension == "sst");
    let hard = hard || before.keys().filter(is_table).any(|table| !after.contains_key(table));
    for (path, bytes) in &before {
        // Tables are synced before the manifest names them: only its end decides what of a flush counts.
        let is_manifest = path.file_name().unwrap().to_string_lossy().starts_with("MANIFEST");
        match after.get(path) {
            Some(grown) if is_manifest => {
                let more = if hard { 0 } else { dice.below((grown.len() - bytes.len()) as u64 + 1) };
                fs::write(path, &grown[..bytes.len() + more as usize]).unwrap();
            }
            // A flush that began a new manifest counts only once `CURRENT` names it.
            Some(_) if path.ends_with("CURRENT") => fs::write(path, bytes).unwrap(),
            Some(_) => {}
            None => fs::write(path, bytes).unwrap(),
        }
    }
}

fn files(folder: &Path) -> Files {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter_map(|path| fs::read(&path).ok().map(|bytes| (path, bytes))).collect()
}
