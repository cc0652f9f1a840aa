//! The body of a response, decompressed in steps so that its size can be limited.

use std::io::{self, Write};

use bytes::Bytes;
use flate2::write::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use hyper::header;
use reqwest::Response;

use crate::error::causes;

/// Compressed bytes that are decoded at a time. They expand to at most 1,032 times as many.
const STEP_BYTES: usize = 1 << 10;

/// A response body.
pub struct Body {
    response: Response,
    /// The `content-encoding`, in lower case.
    coding: String,
    /// Created with the first byte, since `deflate` has two formats and a response to `HEAD` has no body.
    decoder: Option<Decoder>,
    unread: Bytes,
}

enum Decoder {
    Gzip(MultiGzDecoder<Vec<u8>>),
    Zlib(ZlibDecoder<Vec<u8>>),
    Deflate(DeflateDecoder<Vec<u8>>),
}

impl Decoder {
    fn new(coding: &str, first: u8) -> Option<Decoder> {
        match coding {
            "gzip" | "x-gzip" => Some(Decoder::Gzip(MultiGzDecoder::new(Vec::new()))),
            "deflate" if first & 0x0f == 8 => Some(Decoder::Zlib(ZlibDecoder::new(Vec::new()))),
            "deflate" => Some(Decoder::Deflate(DeflateDecoder::new(Vec::new()))),
            _ => None,
        }
    }

    fn decode(&mut self, input: &[u8]) -> io::Result<Vec<u8>> {
        let write = |decoder: &mut dyn Write| decoder.write_all(input).and_then(|()| decoder.flush());
        let output = match self {
            Decoder::Gzip(decoder) => write(decoder).map(|()| decoder.get_mut()),
            Decoder::Zlib(decoder) => write(decoder).map(|()| decoder.get_mut()),
            Decoder::Deflate(decoder) => write(decoder).map(|()| decoder.get_mut()),
        };
        output.map(std::mem::take)
    }

    fn finish(mut self) -> io::Result<Vec<u8>> {
        // Only gzip notices a missing end. The others take no more input once they have seen theirs.
        let probe = match &mut self {
            Decoder::Gzip(_) => 0,
            Decoder::Zlib(decoder) => decoder.write(&[0])?,
            Decoder::Deflate(decoder) => decoder.write(&[0])?,
        };
        if probe > 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        match self {
            Decoder::Gzip(decoder) => decoder.finish(),
            Decoder::Zlib(decoder) => decoder.finish(),
            Decoder::Deflate(decoder) => decoder.finish(),
        }
    }
}

impl Body {
    /// The body of a response.
    pub fn new(response: Response) -> Body {
        let codings = response.headers().get_all(header::CONTENT_ENCODING).iter();
        let codings = codings.map(|coding| String::from_utf8_lossy(coding.as_bytes()).trim().to_ascii_lowercase());
        // Some servers put a charset here; clients take such a body as it is.
        let codings = codings.filter(|coding| !["", "identity", "none", "utf-8", "utf8"].contains(&coding.as_str()));
        let coding = codings.collect::<Vec<_>>().join(", ");
        Body { response, coding, decoder: None, unread: Bytes::new() }
    }

    /// The content encoding, if it is one that cannot be decoded. The body then comes as it was sent.
    pub fn unknown_coding(&self) -> Option<&str> {
        Some(self.coding.as_str()).filter(|coding| !coding.is_empty() && Decoder::new(coding, 0).is_none())
    }

    /// The next bytes, which may be none; `None` at the end.
    pub async fn next(&mut self) -> Result<Option<Bytes>, String> {
        let corrupt = |error: io::Error| format!("the compressed response is corrupt: {error}");
        if self.unread.is_empty() {
            let chunk = self.response.chunk().await;
            match chunk.map_err(|error| format!("the response was interrupted: {}", causes(&error.without_url())))? {
                Some(chunk) => self.unread = chunk,
                None => {
                    return self
                        .decoder
                        .take()
                        .map(|decoder| decoder.finish().map(Bytes::from))
                        .transpose()
                        .map_err(corrupt);
                }
            }
        }
        if self.decoder.is_none() {
            self.decoder = self.unread.first().and_then(|first| Decoder::new(&self.coding, *first));
        }
        let Some(decoder) = &mut self.decoder else { return Ok(Some(std::mem::take(&mut self.unread))) };
        // Decoding buffered input never waits, so timeouts and other calls need their turn.
        tokio::task::consume_budget().await;
        let input = self.unread.split_to(self.unread.len().min(STEP_BYTES));
        decoder.decode(&input).map(|output| Some(output.into())).map_err(corrupt)
    }

    /// The whole body, unless it has more than `most` bytes.
    pub async fn whole(&mut self, most: usize) -> Result<Vec<u8>, String> {
        let mut whole = Vec::new();
        while let Some(bytes) = self.next().await? {
            if whole.len() + bytes.len() > most {
                return Err(format!("the response is longer than the limit of {most} bytes"));
            }
            whole.extend_from_slice(&bytes);
        }
        Ok(whole)
    }
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};

    use super::*;

    async fn decoded(coding: &str, bytes: &[u8]) -> Result<Vec<u8>, String> {
        let response = hyper::Response::builder().header("content-encoding", coding).body(bytes.to_vec()).unwrap();
        Body::new(response.into()).whole(1 << 20).await
    }

    #[tokio::test]
    async fn a_compressed_body_is_complete_or_an_error() {
        let text: Vec<u8> = (0..50_000_u32).flat_map(|n| n.wrapping_mul(n).to_string().into_bytes()).collect();
        let (plain, level) = (text.as_slice(), Compression::default());
        let encoders: [(&str, &mut dyn io::Read); 3] = [
            ("GZIP", &mut GzEncoder::new(plain, level)),
            ("deflate", &mut ZlibEncoder::new(plain, level)),
            ("deflate", &mut DeflateEncoder::new(plain, level)),
        ];
        for (coding, encoder) in encoders {
            let mut bytes = Vec::new();
            encoder.read_to_end(&mut bytes).unwrap();
            assert!(decoded(coding, &bytes).await.unwrap() == text);
            for missing in [1, 2, 400] {
                assert!(
                    decoded(coding, &bytes[..bytes.len() - missing]).await.is_err(),
                    "{coding} without {missing} bytes"
                );
            }
            assert_eq!(decoded(coding, b"").await, Ok(Vec::new()));
        }
    }
}
