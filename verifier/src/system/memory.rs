//! An in-memory file system with the part of `std::fs` that the verifier uses. It has no links and deletes nothing, because a WebAssembly
//! instance runs one verification.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::{self, Cursor, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Component, Path, PathBuf};

use assent_ledger::ids::Time;

/// Linux's limits, so that both builds refuse the same names.
const NAME_BYTES_MAX: usize = 255;
const PATH_BYTES_MAX: usize = 4095;

enum Node {
    /// The index of each child in [`NODES`].
    Directory(BTreeMap<OsString, usize>),
    File(Vec<u8>),
}

thread_local! {
    /// The first is the working directory. The root is its child `/`, a name that no file can have.
    static NODES: RefCell<Vec<Node>> = RefCell::new(vec![Node::Directory(BTreeMap::new())]);
    pub static NOW: Cell<Time> = const { Cell::new(Time(0)) };
}

pub fn now() -> Time {
    NOW.get()
}

/// The index of the node at `path`. With `create`, missing nodes become directories.
fn find(path: &Path, create: bool) -> io::Result<usize> {
    let bytes = path.as_os_str().as_encoded_bytes();
    if bytes.len() > PATH_BYTES_MAX || bytes.contains(&0) || path.iter().any(|name| name.len() > NAME_BYTES_MAX) {
        return Err(ErrorKind::InvalidFilename.into());
    }
    NODES.with_borrow_mut(|nodes| {
        let (mut current, mut parents) = (0, Vec::new());
        for part in path.components().filter(|part| *part != Component::CurDir) {
            let next = nodes.len();
            let Some(Node::Directory(children)) = nodes.get_mut(current) else {
                return Err(ErrorKind::NotADirectory.into());
            };
            if part == Component::ParentDir {
                current = parents.pop().unwrap_or(current);
                continue;
            }
            parents.push(current);
            current = match children.get(part.as_os_str()) {
                Some(child) => *child,
                None if create => {
                    children.insert(part.as_os_str().to_owned(), next);
                    nodes.push(Node::Directory(BTreeMap::new()));
                    next
                }
                None => return Err(ErrorKind::NotFound.into()),
            };
        }
        Ok(current)
    })
}

fn with_content<T>(node: usize, apply: impl FnOnce(&mut Vec<u8>) -> io::Result<T>) -> io::Result<T> {
    NODES.with_borrow_mut(|nodes| match nodes.get_mut(node) {
        Some(Node::File(content)) => apply(content),
        _ => Err(ErrorKind::IsADirectory.into()),
    })
}

/// Creates a file and its parent directories, and never replaces anything.
pub fn create(path: &Path, content: Vec<u8>) -> io::Result<File> {
    if find(path, false).is_ok() {
        return Err(ErrorKind::AlreadyExists.into());
    }
    let node = find(path, true)?;
    NODES.with_borrow_mut(|nodes| nodes.get_mut(node).map(|new| *new = Node::File(content)));
    Ok(File { node, position: 0 })
}

pub fn create_dir_all(path: impl AsRef<Path>) -> io::Result<()> {
    let is_directory = Metadata::of(find(path.as_ref(), true)?).is_dir();
    if is_directory { Ok(()) } else { Err(ErrorKind::AlreadyExists.into()) }
}

pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    with_content(find(path.as_ref(), false)?, |content| Ok(content.clone()))
}

/// A saved state would be lost with the instance.
pub fn replace_private(_: &Path, _: &[u8]) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

pub struct File {
    node: usize,
    position: u64,
}

impl File {
    pub fn open(path: impl AsRef<Path>) -> io::Result<File> {
        Ok(File { node: find(path.as_ref(), false)?, position: 0 })
    }

    pub fn create_new(path: &Path) -> io::Result<File> {
        create(path, Vec::new())
    }

    pub fn metadata(&self) -> io::Result<Metadata> {
        Ok(Metadata::of(self.node))
    }

    fn with_cursor<T>(&mut self, apply: impl FnOnce(&mut Cursor<&[u8]>) -> io::Result<T>) -> io::Result<T> {
        with_content(self.node, |content| {
            let mut cursor = Cursor::new(content.as_slice());
            cursor.set_position(self.position);
            let result = apply(&mut cursor);
            self.position = cursor.position();
            result
        })
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.with_cursor(|cursor| cursor.read(buffer))
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.with_cursor(|cursor| cursor.seek(to))
    }
}

/// Appends.
impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        with_content(self.node, |content| content.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A file's length; `None` for a directory.
pub struct Metadata(Option<u64>);

pub type FileType = Metadata;

impl Metadata {
    fn of(node: usize) -> Metadata {
        Metadata(with_content(node, |content| Ok(content.len() as u64)).ok())
    }

    pub const fn is_file(&self) -> bool {
        self.0.is_some()
    }

    pub const fn is_dir(&self) -> bool {
        self.0.is_none()
    }

    pub fn len(&self) -> u64 {
        self.0.unwrap_or_default()
    }
}

pub fn metadata(path: impl AsRef<Path>) -> io::Result<Metadata> {
    find(path.as_ref(), false).map(Metadata::of)
}

pub use self::metadata as symlink_metadata;

pub struct DirEntry(PathBuf);

impl DirEntry {
    pub fn path(&self) -> PathBuf {
        self.0.clone()
    }

    pub fn file_name(&self) -> OsString {
        self.0.file_name().unwrap_or_default().to_owned()
    }

    pub fn file_type(&self) -> io::Result<FileType> {
        metadata(&self.0)
    }
}

pub fn read_dir(path: impl AsRef<Path>) -> io::Result<std::vec::IntoIter<io::Result<DirEntry>>> {
    let (path, node) = (path.as_ref(), find(path.as_ref(), false)?);
    NODES.with_borrow(|nodes| {
        let Some(Node::Directory(children)) = nodes.get(node) else { return Err(ErrorKind::NotADirectory.into()) };
        Ok(Vec::from_iter(children.keys().map(|name| Ok(DirEntry(path.join(name))))).into_iter())
    })
}

pub struct TempDir(PathBuf);

impl TempDir {
    pub fn path(&self) -> &Path {
        &self.0
    }
}

pub fn private_directory() -> io::Result<TempDir> {
    let path = PathBuf::from(format!("/tmp/assent-verify-{}", NODES.with_borrow(Vec::len)));
    create_dir_all(&path).map(|()| TempDir(path))
}
