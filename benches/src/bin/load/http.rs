//! What a server on this machine says of itself over plain HTTP, and waiting until it says something.

use std::time::{Duration, Instant};

use assent_testkit::error::{HarnessError, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PATIENCE: Duration = Duration::from_secs(60);

/// The answer, if there is one and its status is 200.
pub async fn get(port: u16, path: &str) -> Option<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.ok()?;
    stream.write_all(format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes()).await.ok()?;
    let mut answer = String::new();
    tokio::time::timeout(PATIENCE, stream.read_to_string(&mut answer)).await.ok()?.ok()?;
    (answer.split(' ').nth(1) == Some("200")).then_some(answer)
}

/// A metric, by its name with its labels.
pub async fn metric(port: u16, name: &str) -> Option<f64> {
    get(port, "/metrics").await?.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

/// Looks again and again until there is something.
pub async fn wait<T>(what: &str, look: impl AsyncFn() -> Option<T>) -> Result<T> {
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        if let Some(found) = look().await {
            return Ok(found);
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Err(HarnessError::new(format!("waited {} s in vain for {what}; --keep leaves the logs", PATIENCE.as_secs())))
}
