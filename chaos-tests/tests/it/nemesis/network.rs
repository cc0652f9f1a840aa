//! Loopback proxies between the nodes, with a separate link for each ordered pair.
//!
//! A node advertises one address to all others, so a proxy tells callers apart by source address: node `n` dials from `127.0.0.(n+1)`.
//! A preloaded library arranges that for processes; the hosted node is node 0 and needs none.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// Positions of the sending and the receiving node.
pub type Link = (usize, usize);
type Cuts = watch::Receiver<Vec<Arc<Cut>>>;

/// How a cut link fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// No byte gets from sender to receiver, whoever dialed. The bytes arrive late, after healing.
    Hold,
    /// Connections that the sender dials are closed. Those that the receiver dials work in both directions.
    Reset,
}

/// A set of cut links.
pub struct Cut {
    links: Vec<Link>,
    mode: Mode,
    hit: AtomicBool,
}

impl Cut {
    /// Whether it has held back bytes or closed a connection.
    pub fn took_effect(&self) -> bool {
        self.hit.load(Ordering::Relaxed)
    }
}

/// The proxies of a cluster. They stop when it is dropped.
#[derive(Default)]
pub struct Network {
    cuts: watch::Sender<Vec<Arc<Cut>>>,
    proxies: JoinSet<()>,
}

impl Network {
    /// Starts a proxy for one port of node `to`, and returns its address.
    pub async fn proxy(&mut self, to: usize, port: u16) -> SocketAddr {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let (address, cuts) = (listener.local_addr().unwrap(), self.cuts.subscribe());
        self.proxies.spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                if let Ok((near, SocketAddr::V4(source))) = listener.accept().await {
                    let from = usize::from(source.ip().octets()[3]) - 1;
                    connections.spawn(relay(near, (from, to), port, cuts.clone()));
                }
                while connections.try_join_next().is_some() {}
            }
        });
        address
    }

    /// Cuts links until [`Network::heal`].
    pub fn cut(&self, links: Vec<Link>, mode: Mode) -> Arc<Cut> {
        let cut = Arc::new(Cut { links, mode, hit: AtomicBool::new(false) });
        self.cuts.send_modify(|cuts| cuts.push(cut.clone()));
        cut
    }

    /// Restores all links.
    pub fn heal(&self) {
        self.cuts.send_modify(Vec::clear);
    }
}

/// The address from which a node dials.
pub fn source_address(node: usize) -> Ipv4Addr {
    Ipv4Addr::new(127, 0, 0, u8::try_from(node + 1).unwrap())
}

/// Compiles the library that makes a process dial from `$SOURCE_ADDRESS`.
pub fn compile_source_library(directory: &Path) -> PathBuf {
    std::fs::write(directory.join("source.c"), include_str!("source_address.c")).unwrap();
    let arguments = ["-std=gnu23", "-shared", "-fPIC", "-o", "source.so", "source.c", "-ldl"];
    let built = Command::new("cc").args(arguments).current_dir(directory).output().expect("the C compiler `cc`");
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    directory.join("source.so")
}

/// Whether traffic on the link is blocked; marks the cuts that block it.
fn blocks(cuts: &[Arc<Cut>], link: Link, mode: Mode) -> bool {
    let matching: Vec<_> = cuts.iter().filter(|cut| cut.mode == mode && cut.links.contains(&link)).collect();
    matching.iter().for_each(|cut| cut.hit.store(true, Ordering::Relaxed));
    !matching.is_empty()
}

async fn relay(mut near: TcpStream, (from, to): Link, port: u16, cuts: Cuts) -> io::Result<()> {
    let mut resets = cuts.clone();
    let reset = async { resets.wait_for(|cuts| blocks(cuts, (from, to), Mode::Reset)).await.is_ok() };
    let both_ways = async {
        let mut far = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).await?;
        near.set_nodelay(true)?;
        far.set_nodelay(true)?;
        let ((near_in, near_out), (far_in, far_out)) = (near.split(), far.split());
        let there = forward(near_in, far_out, (from, to), cuts.clone());
        tokio::try_join!(there, forward(far_in, near_out, (to, from), cuts.clone())).map(drop)
    };
    tokio::select! {
        biased;
        _ = reset => Ok(()),
        result = both_ways => result,
    }
}

async fn forward(
    mut input: impl AsyncRead + Unpin,
    mut output: impl AsyncWrite + Unpin,
    link: Link,
    mut cuts: Cuts,
) -> io::Result<()> {
    let mut buffer = vec![0; 16 << 10];
    loop {
        let length = input.read(&mut buffer).await?;
        cuts.wait_for(|cuts| !blocks(cuts, link, Mode::Hold)).await.map(drop).map_err(io::Error::other)?;
        if length == 0 {
            return output.shutdown().await;
        }
        output.write_all(&buffer[..length]).await?;
    }
}

#[tokio::test]
async fn a_cut_affects_one_direction_of_one_pair() {
    let server = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let mut network = Network::default();
    let proxy = network.proxy(0, server.local_addr().unwrap().port()).await;
    let dial = async |node| {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind((source_address(node), 0).into()).unwrap();
        (socket.connect(proxy).await.unwrap(), server.accept().await.unwrap().0)
    };
    let ((mut one, mut from_one), (mut two, mut from_two)) = (dial(1).await, dial(2).await);
    let passes = async |sender: &mut TcpStream, receiver: &mut TcpStream| {
        sender.write_u8(7).await.unwrap();
        assert_eq!(receiver.read_u8().await.unwrap(), 7);
    };

    let cut = network.cut(vec![(1, 0)], Mode::Hold);
    passes(&mut from_one, &mut one).await;
    passes(&mut two, &mut from_two).await;
    assert!(!cut.took_effect());
    one.write_u8(9).await.unwrap();
    assert!(super::eventually(super::PATIENCE, async || cut.took_effect()).await);
    assert!(from_one.try_read(&mut [0]).is_err());
    network.heal();
    assert_eq!(from_one.read_u8().await.unwrap(), 9);

    network.cut(vec![(2, 0), (0, 1)], Mode::Reset);
    assert!(two.read_u8().await.is_err());
    passes(&mut from_one, &mut one).await;
}
