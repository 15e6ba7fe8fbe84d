//! A proxy that speaks HTTP CONNECT, also over TLS, and SOCKS5 on one port. It connects only to loopback.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use base64::prelude::*;
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_util::task::AbortOnDropHandle;

use super::env::finish;
use crate::support::env::TestEnv;
use crate::support::namespace::TestNamespace;
use crate::support::program::zonewise;
use crate::support::wait::eventually;

/// A client may send no login, but no other.
const LOGIN: &str = "ann:hunter2@/";

pub struct Tunnel {
    pub address: String,
    opened: Arc<AtomicUsize>,
    _accepting: AbortOnDropHandle<()>,
}

impl Tunnel {
    /// Uses the API server's certificate in `folder` for TLS.
    pub async fn start(folder: &Path) -> Self {
        let certificate = CertificateDer::from_pem_file(folder.join("server.crt")).unwrap();
        let key = PrivateKeyDer::from_pem_file(folder.join("server.key")).unwrap();
        let tls = rustls::ServerConfig::builder_with_provider(zonewise_client::certs::provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth();
        let tls = TlsAcceptor::from(Arc::new(
            tls.with_single_cert(vec![certificate], key).unwrap(),
        ));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, opened) = (
            listener.local_addr().unwrap().to_string(),
            Arc::<AtomicUsize>::default(),
        );
        let counter = opened.clone();
        let accepting = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let (tls, opened) = (tls.clone(), counter.clone());
                tokio::spawn(async move {
                    const TLS_HANDSHAKE: u8 = 0x16;
                    let mut first = [0];
                    client.peek(&mut first).await?;
                    match first {
                        [TLS_HANDSHAKE] => relay(tls.accept(client).await?, false, &opened).await,
                        [version] => relay(client, version == 5, &opened).await,
                    }
                });
            }
        });
        Self {
            address,
            opened,
            _accepting: AbortOnDropHandle::new(accepting),
        }
    }

    /// The number of tunnels since the last call.
    pub fn take_count(&self) -> usize {
        self.opened.swap(0, Ordering::Relaxed)
    }
}

trait Stream: AsyncRead + AsyncWrite + Unpin {}

impl<S: AsyncRead + AsyncWrite + Unpin> Stream for S {}

async fn relay(client: impl Stream, is_socks: bool, opened: &AtomicUsize) -> io::Result<()> {
    let mut client = BufReader::new(client);
    let port = if is_socks {
        socks(&mut client).await?
    } else {
        connect(&mut client).await?
    };
    let mut server = TcpStream::connect(("127.0.0.1", port)).await?;
    opened.fetch_add(1, Ordering::Relaxed);
    tokio::io::copy_bidirectional(&mut client, &mut server)
        .await
        .map(drop)
}

async fn connect(client: &mut BufReader<impl Stream>) -> io::Result<u16> {
    let mut head = String::new();
    while client.read_line(&mut head).await? > 2 {}
    let has_login = head.to_lowercase().contains("proxy-authorization");
    if has_login && !head.contains(&format!("Basic {}\r", BASE64_STANDARD.encode(LOGIN))) {
        client
            .write_all(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
            .await?;
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    let target = head
        .strip_prefix("CONNECT ")
        .and_then(|rest| rest.split(' ').next());
    let port = target.and_then(|target| target.rsplit_once(':')?.1.parse().ok());
    port.ok_or(io::ErrorKind::InvalidData.into())
}

/// RFC 1928, with the login of RFC 1929.
async fn socks(client: &mut impl Stream) -> io::Result<u16> {
    async fn counted(client: &mut impl Stream) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; client.read_u8().await?.into()];
        client.read_exact(&mut bytes).await.map(|_| bytes)
    }
    const PASSWORD: u8 = 2;
    client.read_u8().await?;
    if counted(client).await?.contains(&PASSWORD) {
        client.write_all(&[5, PASSWORD]).await?;
        client.read_u8().await?;
        let login = [counted(client).await?, counted(client).await?].join(&b':');
        client
            .write_all(&[1, u8::from(login != LOGIN.as_bytes())])
            .await?;
    } else {
        client.write_all(&[5, 0]).await?;
    }
    match client.read_u32().await?.to_be_bytes() {
        [.., 1] => client.read_u32().await.map(drop)?,
        _ => counted(client).await.map(drop)?,
    }
    let port = client.read_u16().await?;
    client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]).await?;
    Ok(port)
}

pub async fn port_forwards_and_serve_use_the_proxy() {
    let env = TestEnv::shared().await;
    let ns = TestNamespace::begin(&env, "tunnel").await;
    let tunnel = Tunnel::start(env.kubeconfig().parent().unwrap()).await;
    // Only the proxy can reach this address.
    let text = std::fs::read_to_string(env.kubeconfig()).unwrap();
    let kubeconfig = env.dir().join("tunnel.kubeconfig");
    std::fs::write(
        &kubeconfig,
        text.replace("127.0.0.1", "kubernetes.default.svc"),
    )
    .unwrap();
    let replica = env
        .another_replica("tunnel")
        .with("--kubeconfig", kubeconfig.to_str().unwrap())
        .with("--controller", "false")
        .with_variable("HTTPS_PROXY", &tunnel.address)
        .with_variable("NO_PROXY", "127.0.0.1");
    replica.start().await;
    assert!(tunnel.take_count() > 0);
    ns.replica_pod("z", replica.status_port).await;
    for scheme in ["http", "socks5"] {
        eventually("the replica answers", async || {
            let mut version = zonewise();
            version
                .args([
                    "version",
                    "--zonewise-namespace=tunnel",
                    "-ojson",
                    "--kubeconfig",
                ])
                .arg(&kubeconfig);
            version
                .env("HTTPS_PROXY", format!("{scheme}://{}", tunnel.address))
                .env("NO_PROXY", "127.0.0.1");
            let (_, text) = finish(version).await;
            text.contains("\"leader\": false").then_some(()).ok_or(text)
        })
        .await;
    }
}
