//! A round-robin balancer in front of two replicas. It restarts the second one every few requests.

use std::path::PathBuf;
use std::sync::Arc;

use assent_testkit::process::signal;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tokio::task::JoinSet;

use super::rig::start_gateway;
use crate::Gateway;

/// The second replica restarts before its second request, and then after this many.
const RESTART_EVERY: usize = 7;

/// The ports of the HTTP API and of Envoy's API.
pub type Ports = [u16; 2];

pub struct Balancer {
    pub ports: Ports,
    replicas: Arc<Mutex<Replicas>>,
    _listeners: JoinSet<()>,
}

struct Replicas {
    first: Ports,
    second: (Gateway, u16),
    directory: PathBuf,
    config: String,
    requests: usize,
}

impl Replicas {
    async fn next(&mut self) -> Ports {
        self.requests += 1;
        if self.requests % 2 == 1 {
            return self.first;
        }
        if self.requests / 2 % RESTART_EVERY == 2 {
            signal(self.second.0.process.id(), "TERM").unwrap();
            self.second.0.process.wait().unwrap();
            self.second = start_gateway(&self.directory, &self.config, None).await;
        }
        [self.second.0.port, self.second.1]
    }
}

impl Balancer {
    /// Starts a second replica with the configuration of the first.
    pub async fn start(first: Ports, directory: PathBuf, config: String) -> Balancer {
        let second = start_gateway(&directory, &config, None).await;
        let replicas = Arc::new(Mutex::new(Replicas { first, second, directory, config, requests: 0 }));
        let (mut ports, mut listeners) = (Ports::default(), JoinSet::new());
        for (api, port) in ports.iter_mut().enumerate() {
            let (listener, replicas) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), replicas.clone());
            *port = listener.local_addr().unwrap().port();
            // The tests' clients open a connection for each request.
            listeners.spawn(async move {
                loop {
                    let (mut client, _) = listener.accept().await.unwrap();
                    let port = replicas.lock().await.next().await[api];
                    let mut replica = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
                    [&client, &replica].iter().for_each(|stream| stream.set_nodelay(true).unwrap());
                    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut replica).await });
                }
            });
        }
        Balancer { ports, replicas, _listeners: listeners }
    }

    /// The HTTP ports of both replicas, for a test that chooses between them.
    pub async fn replicas(&self) -> [u16; 2] {
        let replicas = self.replicas.lock().await;
        [replicas.first[0], replicas.second.0.port]
    }
}
