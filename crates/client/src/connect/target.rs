//! Which server and which user the kubeconfigs, the flags or the pod select. Follows client-go's `clientcmd`.
//!
//! kube 5.0 fails if a file in `KUBECONFIG` is missing, and connects anonymously if the requested
//! user does not exist. Its `Config::infer` uses the pod's cluster after any kubeconfig error.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::kubeconfig::{
    self, Cluster, ContentError, Context, FormatError, Kubeconfig, Named, User, content, find,
};
use super::url::{Url, UrlError};

/// Where the kubelet mounts the credentials of a pod.
const SERVICE_ACCOUNT: &str = "/var/run/secrets/kubernetes.io/serviceaccount";

/// Why no server and user can be selected. The first three variants say where their cause lies.
#[derive(Debug, thiserror::Error)]
pub enum TargetError {
    #[error("kubeconfig {files}: {source}")]
    InFiles { files: String, source: Box<Self> },
    #[error("the pod's service account: {0}")]
    InPod(#[source] Box<Self>),
    #[error("cluster {name:?}: {source}")]
    InCluster { name: String, source: Box<Self> },
    #[error(
        "no cluster: there is no kubeconfig {0}; pass --kubeconfig FILE, or use files instead of a cluster \
         (explain -f, serve --from-files)"
    )]
    NoKubeconfig(String),
    #[error(transparent)]
    Format(FormatError),
    #[error("it has no current-context; pass --context, or run kubectl config use-context")]
    NoContext,
    #[error("there is no {noun} {name:?}; kubectl config get-{noun}s lists them")]
    NoEntry { noun: &'static str, name: String },
    #[error("it has no server for the cluster {0:?}")]
    NoServer(String),
    #[error("the server {0}")]
    Server(#[source] UrlError),
    #[error(transparent)]
    Authority(ContentError),
    #[error("it has both a certificate authority and insecure-skip-tls-verify; remove one")]
    AuthorityAndInsecure,
    #[error("impersonating a group, a UID or extra fields also needs a user; add --as")]
    NoUserToImpersonate,
}

/// kubectl's flags that select a cluster and a user.
#[derive(Default)]
pub struct Selection {
    pub kubeconfig: PathBuf,
    pub context: String,
    pub cluster: String,
    pub user: String,
    pub server: String,
    pub token: String,
    pub as_user: String,
    pub as_groups: Vec<String>,
}

pub(super) struct Target {
    pub(super) server: Url,
    pub(super) cluster: Cluster,
    /// The cluster's CA certificates, in PEM. Without them, the machine's are trusted.
    pub(super) authority: Option<Vec<u8>>,
    pub(super) user: Named<User>,
    pub(super) context: String,
    pub(super) namespace: String,
    pub(super) is_of_pod: bool,
    pub(super) doubt: Option<String>,
}

impl Target {
    /// Selects the pod's own cluster only if there is no kubeconfig at all. kubectl also does so for a kubeconfig without
    /// a current context, which would let a mistake in a CI job reach the cluster that runs the job.
    pub(super) fn select(flags: &Selection) -> Result<Self, TargetError> {
        let listed = std::env::var_os("KUBECONFIG").filter(|list| !list.is_empty());
        let has_flag = kubeconfig::is_set(&flags.kubeconfig);
        let files: Vec<PathBuf> = if has_flag {
            vec![flags.kubeconfig.clone()]
        } else if let Some(list) = &listed {
            std::env::split_paths(list).collect()
        } else if let Some(home) = std::env::home_dir() {
            vec![home.join(".kube").join("config")]
        } else {
            Vec::new()
        };
        let names: Vec<_> = files
            .iter()
            .map(|file| file.display().to_string())
            .collect();
        let names = names.join(", ");

        if let Some(config) = load(&files, has_flag)? {
            return Self::of(&config, flags).map_err(|error| TargetError::InFiles {
                files: names,
                source: error.into(),
            });
        }
        // `--server` needs no kubeconfig, and takes precedence over the pod's cluster.
        if !flags.server.is_empty() {
            return Self::of(&Kubeconfig::default(), flags);
        }

        // These flags name entries of a kubeconfig, so the user did not mean the pod's cluster.
        if !flags.context.is_empty() || !flags.cluster.is_empty() || !flags.user.is_empty() {
            return Err(TargetError::NoKubeconfig(names));
        }
        let Some(config) = of_pod(flags) else {
            return Err(TargetError::NoKubeconfig(names));
        };
        let mut target =
            Self::of(&config, flags).map_err(|error| TargetError::InPod(error.into()))?;
        target.is_of_pod = true;
        if listed.is_some() {
            target.doubt = Some(format!(
                "KUBECONFIG names no existing file ({names}), which leaves the cluster of this pod"
            ));
        }
        Ok(target)
    }

    /// Selects the context, the cluster and the user. A flag overrides the same setting of the kubeconfig.
    fn of(config: &Kubeconfig, flags: &Selection) -> Result<Self, TargetError> {
        let name = or(&flags.context, &config.current_context);
        let context = entry(&config.contexts, "context", name, !name.is_empty())?;
        let cluster_name = or(&flags.cluster, &context.cluster);
        let mut cluster = entry(
            &config.clusters,
            "cluster",
            cluster_name,
            !flags.cluster.is_empty(),
        )?;
        if !flags.server.is_empty() {
            cluster.server.clone_from(&flags.server);

            // That name belongs to the server that the flag replaces.
            cluster.tls_server_name.clear();
        }
        if cluster.server.is_empty() {
            return Err(if name.is_empty() && cluster_name.is_empty() {
                TargetError::NoContext
            } else {
                TargetError::NoServer(cluster_name.to_owned())
            });
        }

        let in_cluster = |error| match cluster_name {
            "" => error,
            name => TargetError::InCluster {
                name: name.to_owned(),
                source: Box::new(error),
            },
        };
        let server = Url::parse(&cluster.server, &["https", "http"]);
        let server = server.map_err(|error| in_cluster(TargetError::Server(error)))?;
        let authority = content(
            "certificate-authority",
            &cluster.certificate_authority,
            &cluster.certificate_authority_data,
        );
        let authority = authority.map_err(|error| in_cluster(TargetError::Authority(error)))?;
        // A server without TLS has no certificate to verify, so the two settings do not conflict there.
        if authority.is_some() && cluster.insecure_skip_tls_verify && server.is_https() {
            return Err(in_cluster(TargetError::AuthorityAndInsecure));
        }
        Ok(Self {
            server,
            cluster,
            authority,
            user: user(config, &context, flags)?,
            context: name.to_owned(),
            namespace: or(&context.namespace, "default").to_owned(),
            is_of_pod: false,
            doubt: None,
        })
    }
}

/// Merges the files that exist. Returns `None` if none does.
fn load(files: &[PathBuf], must_exist: bool) -> Result<Option<Kubeconfig>, TargetError> {
    let mut merged: Option<Kubeconfig> = None;
    for file in files {
        let bytes = match std::fs::read(file) {
            Err(error) if error.kind() == ErrorKind::NotFound && !must_exist => continue,
            read => read.map_err(FormatError::Io),
        };
        let config = bytes.and_then(|bytes| Kubeconfig::parse(&bytes, file));
        let config = config.map_err(|error| TargetError::InFiles {
            files: file.display().to_string(),
            source: TargetError::Format(error).into(),
        })?;
        merged.get_or_insert_default().append(config);
    }
    Ok(merged)
}

/// The pod's cluster and service account as a kubeconfig. Returns `None` outside a pod.
fn of_pod(flags: &Selection) -> Option<Kubeconfig> {
    fn only<T>(value: T) -> Vec<Named<T>> {
        let name = String::new();
        vec![Named { name, value }]
    }
    let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let host = variable("KUBERNETES_SERVICE_HOST")?;
    let port = variable("KUBERNETES_SERVICE_PORT")?;
    // In a URL, an IPv6 address needs brackets.
    let host = if host.contains(':') {
        format!("[{host}]")
    } else {
        host
    };
    let folder = Path::new(SERVICE_ACCOUNT);
    let namespace = std::fs::read_to_string(folder.join("namespace")).unwrap_or_default();

    // All entries have the empty name, so the empty current context selects them.
    let mut config = Kubeconfig::default();
    config.contexts = only(Context {
        namespace: namespace.trim().to_owned(),
        ..Context::default()
    });
    config.clusters = only(Cluster {
        server: format!("https://{host}:{port}"),
        certificate_authority: folder.join("ca.crt"),
        ..Cluster::default()
    });

    // A token file would win over `--token`.
    if flags.token.is_empty() {
        config.users = only(User {
            token_file: folder.join("token"),
            ..User::default()
        });
    }
    Some(config)
}

/// The user of the context or of `--user`, with the flags for the token and for impersonation applied.
fn user(
    config: &Kubeconfig,
    context: &Context,
    flags: &Selection,
) -> Result<Named<User>, TargetError> {
    let name = or(&flags.user, &context.user).to_owned();
    let mut user = entry(&config.users, "user", &name, !flags.user.is_empty())?;
    user.token = or(&flags.token, &user.token).to_owned();
    user.r#as = or(&flags.as_user, &user.r#as).to_owned();
    if !flags.as_groups.is_empty() {
        user.as_groups.clone_from(&flags.as_groups);
    }
    let has_details =
        !(user.as_groups.is_empty() && user.as_uid.is_empty() && user.as_user_extra.is_empty());
    if user.r#as.is_empty() && has_details {
        return Err(TargetError::NoUserToImpersonate);
    }
    Ok(Named { name, value: user })
}

/// An entry that does not exist is empty, unless it is `required`.
fn entry<T: Clone + Default>(
    entries: &[Named<T>],
    noun: &'static str,
    name: &str,
    required: bool,
) -> Result<T, TargetError> {
    match find(entries, name) {
        None if required => Err(TargetError::NoEntry {
            noun,
            name: name.to_owned(),
        }),
        found => Ok(found.cloned().unwrap_or_default()),
    }
}

/// The first value that is set. An empty value counts as unset.
fn or<'a>(first: &'a str, second: &'a str) -> &'a str {
    if first.is_empty() { second } else { first }
}
