//! A low-level HTTP client that exposes `Connection: close` and the moment when a connection closes.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::ClientConfig;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    ClientConnection, ProtocolVersion, RootCertStore, StreamOwned, SupportedProtocolVersion,
};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use serde_json::Value;

use super::wait::MAX_WAIT;

/// An HTTP response.
#[derive(Debug)]
pub struct Answer {
    pub status: u16,
    headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Answer {
    /// `name` must be lowercase.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers
            .iter()
            .find(|(header, _)| header == name)
            .map(|(_, value)| value.as_str())
    }

    /// Whether the response has `Connection: close`.
    pub fn is_last(&self) -> bool {
        self.header("connection")
            .is_some_and(|value| value.eq_ignore_ascii_case("close"))
    }

    /// The body as text.
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.body).expect("the body is text")
    }

    /// The body as JSON.
    pub fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

enum Stream {
    Plain(TcpStream),
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

/// A connection to a server.
pub struct Connection {
    stream: Stream,
    unread: Vec<u8>,
}

/// A TLS client configuration.
pub struct Tls {
    config: ClientConfig,
    name: ServerName<'static>,
}

impl Tls {
    /// Trusts the CA in a PEM file, and accepts TLS 1.2 and 1.3.
    pub fn trusting(ca: &Path) -> Self {
        Self::with_versions(ca, rustls::ALL_VERSIONS)
    }

    /// Like [`Self::trusting`], with only these TLS versions.
    pub fn with_versions(ca: &Path, versions: &[&'static SupportedProtocolVersion]) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add(certificate_in(ca)).expect("a CA certificate");
        #[expect(deprecated, reason = "only for its lack of post-quantum key exchange")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(versions)
            .expect("the provider knows these versions")
            .with_root_certificates(roots)
            .with_no_client_auth();
        Self {
            config,
            name: ServerName::try_from("localhost").unwrap(),
        }
    }

    /// Presents a client certificate. Both arguments are PEM.
    pub fn with_identity(mut self, certificate: &str, key: &str) -> Self {
        let chain = vec![CertificateDer::from_pem_slice(certificate.as_bytes()).unwrap()];
        let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap();
        let provider = self.config.crypto_provider();
        let key = CertifiedKey::from_der(chain, key, provider).unwrap();
        self.config.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(key));
        self
    }

    /// Offers these protocols by ALPN.
    pub fn offering(mut self, protocols: &[&str]) -> Self {
        self.config.alpn_protocols = protocols
            .iter()
            .map(|protocol| protocol.as_bytes().to_vec())
            .collect();
        self
    }

    /// Expects the server to have this name in its certificate.
    pub fn expecting(mut self, name: &str) -> Self {
        self.name = ServerName::try_from(name.to_owned()).unwrap();
        self
    }

    /// Connects and finishes the handshake.
    pub fn connect(&self, address: SocketAddr) -> io::Result<Connection> {
        let mut stream = tcp(address)?;
        let connection = ClientConnection::new(Arc::new(self.config.clone()), self.name.clone());
        let mut connection = connection.map_err(io::Error::other)?;
        while connection.is_handshaking() {
            connection.complete_io(&mut stream)?;
        }
        Ok(Connection::over(Stream::Tls(Box::new(StreamOwned::new(
            connection, stream,
        )))))
    }
}

/// The first certificate of a PEM file.
pub fn certificate_in(file: &Path) -> CertificateDer<'static> {
    CertificateDer::from_pem_file(file).expect("a certificate in PEM")
}

fn tcp(address: SocketAddr) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(MAX_WAIT))?;
    stream.set_write_timeout(Some(MAX_WAIT))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

impl Connection {
    /// Connects without TLS.
    pub fn plain(address: SocketAddr) -> io::Result<Self> {
        tcp(address).map(|stream| Self::over(Stream::Plain(stream)))
    }

    fn over(stream: Stream) -> Self {
        Self {
            stream,
            unread: Vec::new(),
        }
    }

    /// The negotiated TLS version.
    pub fn tls_version(&self) -> Option<ProtocolVersion> {
        self.tls().protocol_version()
    }

    /// The negotiated ALPN protocol.
    pub fn protocol(&self) -> Option<&str> {
        self.tls()
            .alpn_protocol()
            .map(|protocol| std::str::from_utf8(protocol).unwrap())
    }

    /// The certificate that the server presented.
    pub fn server_certificate(&self) -> CertificateDer<'static> {
        self.tls()
            .peer_certificates()
            .expect("the handshake is done")[0]
            .clone()
            .into_owned()
    }

    fn tls(&self) -> &ClientConnection {
        match &self.stream {
            Stream::Tls(stream) => &stream.conn,
            Stream::Plain(_) => panic!("a connection without TLS"),
        }
    }

    /// Shrinks the receive buffer.
    pub fn shrink_buffer(&self) {
        socket2::SockRef::from(self.socket())
            .set_recv_buffer_size(4096)
            .unwrap();
    }

    /// Posts JSON as an API server does and waits for the answer.
    pub fn post(&mut self, path: &str, body: &[u8]) -> Answer {
        self.send(&request(path, body));
        self.answer()
    }

    /// Sends a GET and waits for the response.
    pub fn get(&mut self, path: &str) -> Answer {
        self.try_get(path).expect("a GET is answered")
    }

    /// Like [`Self::get`], but fails if the connection closes first.
    pub fn try_get(&mut self, path: &str) -> Result<Answer, String> {
        let request = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");
        self.try_send(request.as_bytes())
            .map_err(|error| error.to_string())?;
        self.next_answer()
            .ok_or_else(|| "the connection ended".to_owned())
    }

    pub fn send(&mut self, bytes: &[u8]) {
        self.try_send(bytes)
            .expect("the connection takes what is sent");
    }

    /// Fails if the connection is closed.
    pub fn try_send(&mut self, bytes: &[u8]) -> io::Result<()> {
        match &mut self.stream {
            Stream::Plain(stream) => stream.write_all(bytes),
            Stream::Tls(stream) => stream.write_all(bytes).and_then(|()| stream.flush()),
        }
    }

    /// Waits for the next answer.
    pub fn answer(&mut self) -> Answer {
        self.next_answer()
            .expect("an answer, not the end of the connection")
    }

    /// Waits for the next response. Returns `None` if the connection closes first.
    pub fn next_answer(&mut self) -> Option<Answer> {
        let head_ends = loop {
            if let Some(at) = find(&self.unread, b"\r\n\r\n") {
                break at;
            }
            if self.read_more() == 0 {
                assert!(
                    self.unread.is_empty(),
                    "ended amid a head: {:?}",
                    String::from_utf8_lossy(&self.unread)
                );
                return None;
            }
        };
        let head = String::from_utf8(self.unread[..head_ends].to_vec()).expect("a head is text");
        self.unread.drain(..head_ends + 4);
        let mut lines = head.split("\r\n");
        let status = lines
            .next()
            .and_then(|line| line.strip_prefix("HTTP/1.1 ")?.get(..3)?.parse().ok());
        let headers = lines.map(|line| line.split_once(':').expect("a header has a colon"));
        let mut answer = Answer {
            status: status.unwrap_or_else(|| panic!("no status line in {head:?}")),
            headers: headers
                .map(|(name, value)| (name.to_ascii_lowercase(), value.trim().to_owned()))
                .collect(),
            body: Vec::new(),
        };
        let length = answer.header("content-length");
        assert!(
            length.is_some() || answer.status < 200,
            "no Content-Length: {head:?}"
        );
        let length = length.map_or(0, |length| {
            length.parse().expect("Content-Length is a number")
        });
        while self.unread.len() < length {
            assert_ne!(self.read_more(), 0, "ended amid a body after {head:?}");
        }
        answer.body = self.unread.drain(..length).collect();
        Some(answer)
    }

    /// Asserts that the connection closes without further data.
    pub fn expect_end(&mut self) {
        let count = self.read_more();
        assert_eq!(
            count,
            0,
            "the end was due, not {:?}",
            String::from_utf8_lossy(&self.unread)
        );
    }

    /// Sends one byte at a time. Returns false if the connection closes first.
    pub fn trickle(&mut self, bytes: &[u8], pause: Duration) -> bool {
        for byte in bytes {
            if self.is_readable(pause) || self.try_send(&[*byte]).is_err() {
                return false;
            }
        }
        true
    }

    /// Whether data arrives or the connection closes in time.
    pub fn is_readable(&mut self, within: Duration) -> bool {
        self.socket().set_read_timeout(Some(within)).unwrap();
        let news = match self.try_read() {
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                false
            }
            Ok(_) | Err(_) => true,
        };
        self.socket().set_read_timeout(Some(MAX_WAIT)).unwrap();
        news
    }

    fn socket(&self) -> &TcpStream {
        match &self.stream {
            Stream::Plain(stream) => stream,
            Stream::Tls(stream) => &stream.sock,
        }
    }

    fn try_read(&mut self) -> io::Result<usize> {
        let mut buffer = [0; 16 * 1024];
        loop {
            let read = match &mut self.stream {
                Stream::Plain(stream) => stream.read(&mut buffer),
                Stream::Tls(stream) => stream.read(&mut buffer),
            };
            match read {
                // Linux does not restart a read that has a timeout after an interruption.
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
                Ok(count) => {
                    self.unread.extend_from_slice(&buffer[..count]);
                    return Ok(count);
                }
            }
        }
    }

    /// Returns the number of bytes read, or zero once the connection is closed or broken.
    fn read_more(&mut self) -> usize {
        match self.try_read() {
            Ok(count) => count,
            Err(error) => match error.kind() {
                ErrorKind::UnexpectedEof
                | ErrorKind::ConnectionReset
                | ErrorKind::ConnectionAborted
                | ErrorKind::BrokenPipe => 0,
                _ => panic!("nothing came, not even the end: {error}"),
            },
        }
    }
}

fn find(text: &[u8], part: &[u8]) -> Option<usize> {
    text.windows(part.len()).position(|window| window == part)
}

/// A request as an API server writes it.
pub fn request(path: &str, body: &[u8]) -> Vec<u8> {
    [head(path, body.len()).as_bytes(), body].concat()
}

/// The request line and headers of [`request`].
pub fn head(path: &str, length: usize) -> String {
    format!(
        "POST {path} HTTP/1.1\r\nHost: zonewise.zonewise.svc\r\nUser-Agent: kube-apiserver-admission\r\n\
         Content-Length: {length}\r\nAccept: application/json, */*\r\nContent-Type: application/json\r\n\
         Accept-Encoding: gzip\r\n\r\n"
    )
}
