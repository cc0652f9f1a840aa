//! What RocksDB does under our settings, and that a split state is one column.

use assent_kernel::state::StateKey;

use super::*;

/// Tables of the database in `folder` that this process has open.
fn open_tables(folder: &Path) -> usize {
    let handles = std::fs::read_dir("/proc/self/fd").unwrap().filter_map(|handle| {
        // The handle of this very listing is gone by now.
        std::fs::read_link(handle.unwrap().path()).ok()
    });
    handles.filter(|path| path.starts_with(folder) && path.extension().is_some_and(|e| e == "sst")).count()
}

fn tables(folder: &Path) -> usize {
    let files = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    files.filter(|path| path.extension().is_some_and(|e| e == "sst")).count()
}

#[test]
fn a_corruption_that_a_compaction_meets_is_remembered_and_writes_resume_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let put = |db: &Db| {
        let mut batch = db.batch();
        batch.put(Column::PayloadKeys, b"key", &[7; 1000])?;
        batch.write().and_then(|()| db.flush())
    };
    let db = Db::open(folder.path(), true).unwrap();
    put(&db).unwrap();
    let table = folder.path().join(db.inner.live_files().unwrap()[0].name.trim_start_matches('/'));
    put(&db).unwrap();
    let mut bytes = std::fs::read(&table).unwrap();
    bytes[200] ^= 1;
    std::fs::write(table, bytes).unwrap();
    assert_eq!(db.damage(), None);
    assert!(db.compact(Column::PayloadKeys).is_err());
    drop(db);

    let db = Db::open(folder.path(), false).unwrap();
    assert!(db.damage().unwrap().contains("checksum mismatch"));
    assert!(db.compact(Column::PayloadKeys).is_err());
    // More tables than trigger a compaction, or would make writers wait for one.
    (0..50).for_each(|_| put(&db).unwrap());
}

#[test]
fn a_copy_has_nothing_of_what_was_deleted_before() {
    const SECRET: &[u8] = b"the wrapped key of an erased payload";
    let folder = tempfile::tempdir().unwrap();
    let db = Db::open(&folder.path().join("db"), true).unwrap();
    let copied = |name: &str| {
        let copy = folder.path().join(name);
        db.checkpoint(&copy).unwrap();
        let files = std::fs::read_dir(copy).unwrap().map(|file| std::fs::read(file.unwrap().path()).unwrap());
        files.filter(|bytes| bytes.windows(SECRET.len()).any(|part| part == SECRET)).count()
    };
    let mut batch = db.batch();
    batch.put(Column::PayloadKeys, b"a", SECRET).unwrap();
    batch.put(Column::PayloadKeys, b"b", b"another").unwrap();
    batch.write().unwrap();
    assert_eq!(copied("before"), 1);
    let mut batch = db.batch();
    batch.delete(Column::PayloadKeys, b"a").unwrap();
    batch.write().unwrap();
    db.compact(Column::PayloadKeys).unwrap();
    assert_eq!(copied("after"), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn a_write_that_rocksdb_holds_up_lets_other_tasks_go_on_and_is_not_lost() {
    let folder = tempfile::tempdir().unwrap();
    let db = std::sync::Arc::new(Db::open(folder.path(), true).unwrap());
    let put = |db: &Db, key: &[u8]| {
        let mut batch = db.batch();
        batch.put(Column::Nodes, key, b"written").unwrap();
        batch.write().unwrap();
    };
    let stop_at = |db: &Db, tables| {
        let at = ["file_num_compaction", "slowdown_writes", "stop_writes"].map(|at| format!("level0_{at}_trigger"));
        let options = at.each_ref().map(|trigger| (trigger.as_str(), tables));
        db.inner.set_options_cf(&db.handle(Family::Of(Column::Nodes)).unwrap(), &options).unwrap();
    };
    put(&db, b"first");
    db.flush().unwrap();
    // No compaction of this column makes one table fewer.
    stop_at(&db, "1");
    let ((tell, told), held_up) = (std::sync::mpsc::channel(), db.clone());
    let writer = tokio::spawn(async move {
        tokio::spawn(async move { tell.send(()) });
        put(&held_up, b"second");
    });
    let went_on = told.recv_timeout(Duration::from_secs(30));
    let early = db.get(Column::Nodes, b"second").unwrap();
    stop_at(&db, "10");
    writer.await.unwrap();
    assert_eq!((went_on, early), (Ok(()), None));
    assert_eq!(db.get(Column::Nodes, b"second").unwrap().unwrap(), b"written");
}

#[test]
fn a_universal_compaction_rewrites_every_table_while_a_family_is_being_added() {
    let folder = tempfile::tempdir().unwrap();
    let db = Db::open(folder.path(), true).unwrap();
    let put = |key: &[u8]| {
        let mut batch = db.batch();
        batch.put(Column::PayloadKeys, key, b"wrapped").unwrap();
        batch.write().unwrap();
    };
    put(b"flushed");
    db.flush().unwrap();
    put(b"in memory");
    let (old, _adding) = (db.tables(Column::PayloadKeys).unwrap(), db.adding.write().unwrap());
    db.compact_manually(Family::Of(Column::PayloadKeys), None, BottommostLevelCompaction::Force).unwrap();
    assert!(old.len() == 1 && db.tables(Column::PayloadKeys).unwrap().is_disjoint(&old));
    let rows: u64 = db.inner.live_files().unwrap().iter().map(|table| table.num_entries).sum();
    assert_eq!(rows, 1, "it has not flushed");
}

#[test]
fn a_merged_table_of_the_state_has_one_kind_of_record() {
    let folder = tempfile::tempdir().unwrap();
    let db = Db::open(folder.path(), true).unwrap();
    for name in *b"ab" {
        let mut batch = db.batch();
        [14, 21, 22].into_iter().for_each(|kind| batch.put(Column::State, &[kind, name], b"record").unwrap());
        batch.write().unwrap();
        db.flush().unwrap();
    }
    db.compact(Column::State).unwrap();
    let tables = db.inner.live_files().unwrap().into_iter();
    let mut ranges: Vec<_> = tables.map(|table| [table.start_key.unwrap(), table.end_key.unwrap()]).collect();
    ranges.sort();
    assert_eq!(ranges, [14, 21, 22].map(|kind| [vec![kind, b'a'], vec![kind, b'b']]));
}

#[test]
fn open_tables_are_bounded_however_many_there_are() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().canonicalize().unwrap().join("db");
    let db = Db::open(&path, true).unwrap();
    let short = [("target_file_size_base", "4096")];
    db.inner.set_options_cf(&db.handle(Family::Of(Column::TenantKeys)).unwrap(), &short).unwrap();
    let mut batch = db.batch();
    for number in 0..2_000u64 {
        batch.put(Column::TenantKeys, &number.to_be_bytes(), &[0; 1024]).unwrap();
    }
    batch.write().unwrap();
    db.flush().unwrap();
    db.compact(Column::TenantKeys).unwrap();
    let most = usize::try_from(OPEN_FILES_MAX).unwrap();
    assert!(tables(&path) > most, "{} tables", tables(&path));
    let read_all = |db: &Db| {
        assert_eq!(db.scan(Column::TenantKeys, &[], &[]).unwrap().map(Result::unwrap).count(), 2_000);
        assert!(open_tables(&path) <= most, "{} of {} tables are open", open_tables(&path), tables(&path));
    };
    read_all(&db);
    let copy = path.with_extension("copy");
    db.checkpoint(&copy).unwrap();
    drop(db);
    read_all(&Db::open(&path, false).unwrap());
    read_all(&Db::open_read_only(&path).unwrap());
    assert_eq!(tables(&copy), tables(&path));
}

/// Keys of the state around the split at minute 1 and position 1, and of the kinds beside them.
fn state_keys() -> Vec<Vec<u8>> {
    let of_kind =
        |kind| (0..3u64).flat_map(move |n| [0, 1].map(|more| [&[kind][..], &n.to_be_bytes(), &[0][..more]].concat()));
    let (request, decision) = (StateKey::request_prefix(0)[0], StateKey::Outstanding(0).encode()[0]);
    [request - 1, request, decision, decision + 1].into_iter().flat_map(of_kind).collect()
}

fn write_split(db: &Db, keys: &[Vec<u8>]) {
    let mut batch = db.batch();
    batch.split(Split::at(1, 1)).unwrap();
    keys.iter().for_each(|key| batch.put(Column::State, key, key).unwrap());
    batch.write().unwrap();
}

fn keys_of(rows: Result<impl Iterator<Item = Result<Row, DbError>>, DbError>) -> Vec<Vec<u8>> {
    rows.unwrap().map(|row| row.unwrap().0.into_vec()).collect()
}

#[test]
fn a_split_state_is_read_and_deleted_as_one_column() {
    let (folder, keys) = (tempfile::tempdir().unwrap(), state_keys());
    write_split(&Db::open(folder.path(), true).unwrap(), &keys);
    let db = Db::open(folder.path(), false).unwrap();
    let held = |family| db.inner.iterator_cf(&db.handle(family).unwrap(), IteratorMode::Start).count();
    assert_eq!([Family::Of(Column::State), Family::Requests, Family::Outstanding].map(held), [16, 4, 4]);
    let asked: Vec<&[u8]> = keys.iter().map(Vec::as_slice).collect();
    assert_eq!(db.get_many(Column::State, &asked).unwrap(), keys.iter().cloned().map(Some).collect::<Vec<_>>());
    for (first, from) in keys.iter().enumerate() {
        assert_eq!(keys_of(db.scan(Column::State, from, &[])), keys[first..]);
        for (behind, to) in keys.iter().enumerate().skip(first + 1) {
            assert_eq!(keys_of(db.range(Column::State, from.clone()..to.clone())), keys[first..behind]);
            let mut batch = db.batch();
            batch.delete_range(Column::State, from, to).unwrap();
            batch.delete(Column::State, to).unwrap();
            batch.write().unwrap();
            let left = [&keys[..first], &keys[behind + 1..]].concat();
            assert_eq!(keys_of(db.scan(Column::State, &[], &[])), left);
            assert_eq!(db.last(Column::State).unwrap().map(|row| row.0.into_vec()).as_ref(), left.last());
            write_split(&db, &keys);
        }
    }
}

#[test]
fn a_split_goes_on_where_a_crash_left_one_of_its_families() {
    let (folder, keys) = (tempfile::tempdir().unwrap(), state_keys());
    Db::open(folder.path(), true).unwrap().inner.create_cf(Family::Requests.name(), &Options::default()).unwrap();
    write_split(&Db::open(folder.path(), false).unwrap(), &keys);
    assert_eq!(keys_of(Db::open_read_only(folder.path()).unwrap().scan(Column::State, &[], &[])), keys);
}

#[test]
fn a_database_that_has_lost_a_family_of_its_split_is_not_opened() {
    let folder = tempfile::tempdir().unwrap();
    let db = Db::open(folder.path(), true).unwrap();
    write_split(&db, &state_keys());
    db.flush().unwrap();
    db.inner.drop_cf(Family::Outstanding.name()).unwrap();
    drop(db);
    assert_eq!(Db::open(folder.path(), false).err().unwrap().message, "column family outstanding is missing");
}

#[test]
fn decisions_that_end_before_their_flush_leave_no_table_for_long() {
    let folder = tempfile::tempdir().unwrap();
    let db = Db::open(folder.path(), true).unwrap();
    write_split(&db, &[]);
    for seq in 1..=20 {
        let mut batch = db.batch();
        batch.delete(Column::State, &StateKey::Outstanding(seq).encode()).unwrap();
        batch.write().unwrap();
        db.flush().unwrap();
    }
    let files = std::fs::read_dir(folder.path()).unwrap().map(|file| file.unwrap().path());
    let newest = files.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("OPTIONS-")).max();
    let settings = std::fs::read_to_string(newest.unwrap()).unwrap();
    let mut own = settings.lines().skip_while(|line| *line != r#"[CFOptions "outstanding"]"#).map(str::trim);
    assert_eq!(own.find_map(|line| line.strip_prefix("periodic_compaction_seconds=")), Some("600"));
    let deletions = || db.inner.live_files().unwrap().iter().map(|table| table.num_deletions).sum::<u64>();
    assert!(deletions() > 0);
    // The test cannot wait ten minutes. RocksDB looks at the age of tables when settings or tables change.
    let (family, until) = (db.handle(Family::Outstanding).unwrap(), Instant::now() + Duration::from_secs(30));
    while deletions() > 0 && Instant::now() < until {
        db.inner.set_options_cf(&family, &[("periodic_compaction_seconds", "1")]).unwrap();
        sleep(Duration::from_millis(200));
    }
    assert_eq!(deletions(), 0);
}
