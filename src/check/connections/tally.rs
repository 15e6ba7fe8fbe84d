//! Opens the connections, and counts which endpoint answers each.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{self, FuturesUnordered};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

/// A data plane that picks one of two endpoints at random passes once in 2^40 tests.
pub(super) const CONNECTIONS: usize = 40;

/// How long the data plane may take to learn a new Service. kube-proxy can be set to update its rules only every 10 s.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

const CONNECTION_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
const PARALLEL_CONNECTIONS: usize = 10;

const REQUEST: &[u8] = b"GET /healthz HTTP/1.0\r\n\r\n";

/// What the pod answers. It is as long as `HTTP`, with which the answer of a replica starts.
const OWN_ANSWER: [u8; 4] = *b"self";

#[derive(Debug, Default)]
pub(super) struct Tally {
    /// The connections that returned to the pod.
    pub followed: usize,
    /// The connections that a replica answered.
    pub strayed: usize,
    /// `None` if every connection got an answer.
    pub last_error: Option<io::Error>,
}

impl Tally {
    /// Connects to `service` while it answers on `listener`. `None` if nothing answers within [`PATIENCE`].
    pub(super) async fn count(listener: &TcpListener, service: SocketAddr) -> Option<Self> {
        tokio::select! {
            () = serve(listener) => None,
            tally = Self::connect(service) => tally,
        }
    }

    async fn connect(service: SocketAddr) -> Option<Self> {
        let first_answer = async {
            while ask(service).await.is_err() {
                sleep(RETRY_PAUSE).await;
            }
        };
        timeout(PATIENCE, first_answer).await.ok()?;

        let mut tally = Self::default();
        let connections = stream::repeat_with(|| ask(service)).take(CONNECTIONS);
        let mut answers = connections.buffer_unordered(PARALLEL_CONNECTIONS);
        while let Some(answer) = answers.next().await {
            match answer {
                Ok(OWN_ANSWER) => tally.followed += 1,
                Ok(_) => tally.strayed += 1,
                Err(error) => tally.last_error = Some(error),
            }
        }
        Some(tally)
    }
}

/// Returns the start of the answer on a new connection.
async fn ask(service: SocketAddr) -> io::Result<[u8; 4]> {
    let exchange = async {
        let mut stream = TcpStream::connect(service).await?;
        stream.write_all(REQUEST).await?;
        let mut answer = [0; 4];
        stream.read_exact(&mut answer).await?;
        Ok(answer)
    };
    timeout(CONNECTION_TIMEOUT, exchange).await?
}

/// Never returns. It ignores errors, because [`ask`] sees and reports them.
async fn serve(listener: &TcpListener) {
    let mut open = FuturesUnordered::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => open.push(answer(stream)),
                Err(_) => sleep(RETRY_PAUSE).await,
            },
            Some(_) = open.next() => {}
        }
    }
}

async fn answer(mut stream: TcpStream) -> io::Result<()> {
    // Closing a connection with an unread request would reset it.
    stream.read_exact(&mut [0; REQUEST.len()]).await?;
    stream.write_all(&OWN_ANSWER).await
}
