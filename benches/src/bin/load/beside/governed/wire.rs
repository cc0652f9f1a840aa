//! HTTP/1.1 with `content-length` and nothing else, so that the callers and the tool leave the CPU to the gateway.

use std::io;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The tool's output.
pub const OUTPUT: &str = r#"{"sent":true}"#;

/// One end of a persistent connection.
pub struct Connection(BufReader<TcpStream>);

impl Connection {
    pub fn new(stream: TcpStream) -> io::Result<Connection> {
        stream.set_nodelay(true).map(|()| Connection(BufReader::new(stream)))
    }

    /// Sends a JSON message. `head` is its first line and any further headers.
    pub async fn send(&mut self, head: &str, body: &str) -> io::Result<()> {
        let message =
            format!("{head}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        self.0.write_all(message.as_bytes()).await
    }

    /// The body of the next message.
    pub async fn receive(&mut self) -> io::Result<Vec<u8>> {
        let (mut line, mut length) = (String::new(), 0);
        while line != "\r\n" {
            line.clear();
            if self.0.read_line(&mut line).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if let Some(value) = line.strip_prefix("content-length:") {
                length = value.trim().parse().map_err(io::Error::other)?;
            }
        }
        let mut body = vec![0; length];
        self.0.read_exact(&mut body).await.map(|_| body)
    }
}

/// Serves the tool in this process, and returns its port.
pub async fn start_tool() -> io::Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let port = listener.local_addr()?.port();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(respond(stream));
        }
    });
    Ok(port)
}

async fn respond(stream: TcpStream) -> io::Result<()> {
    let mut connection = Connection::new(stream)?;
    loop {
        connection.receive().await?;
        connection.send("HTTP/1.1 200 OK", OUTPUT).await?;
    }
}
