//! Certificate flags.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::cli::flags::controller::ControllerArgs;
use crate::cli::flags::values;
use crate::cli::support::Failure;
use zonewise_client::certs;
use zonewise_server::config::{CertificateFiles, CertificateRules, CertificateSource, ClientCa};

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Certificates")]
pub(super) struct CertificateArgs {
    /// Certificate chain of the webhook, PEM, leaf first; reloaded when it changes
    #[arg(long, value_name = "FILE")]
    tls_cert_file: Option<PathBuf>,
    /// Private key of the certificate, PEM; reloaded when it changes
    #[arg(long, value_name = "FILE")]
    tls_private_key_file: Option<PathBuf>,
    /// Use self-managed certificates instead of files, and store them in this Secret in the lease's namespace
    #[arg(long, value_name = "NAME")]
    certificate_secret: Option<String>,
    /// Names in the certificate, separated by commas; defaults to NAME.NAMESPACE.svc from --own-service
    #[arg(long, value_name = "NAME,...", value_delimiter = ',')]
    certificate_names: Vec<String>,
    /// Lifetime of a certificate, at least 5s. It is renewed after two thirds of its lifetime
    #[arg(long, default_value = "2160h", value_parser = values::duration, value_name = "DURATION")]
    certificate_lifetime: Duration,
    /// Lifetime of a CA, at least twice --certificate-lifetime. It is rotated after two thirds of its lifetime
    #[arg(long, default_value = "8760h", value_parser = values::duration, value_name = "DURATION")]
    ca_lifetime: Duration,
    /// Require client certificates signed by this CA, PEM; reloaded when it changes
    #[arg(long, value_name = "FILE")]
    client_ca_file: Option<PathBuf>,
    /// Allowed common names or subject alternative names of client certificates, separated by commas
    #[arg(
        long,
        value_name = "NAME,...",
        value_delimiter = ',',
        requires = "client_ca_file"
    )]
    client_subject_names: Vec<String>,
}

impl CertificateArgs {
    /// Reads the certificate files, or validates the flags for self-managed certificates.
    pub(super) fn read(&self, own_service: Option<&str>) -> Result<CertificateSource, Failure> {
        let files = (&self.tls_cert_file, &self.tls_private_key_file);
        match (&self.certificate_secret, files) {
            (None, (Some(certificate), Some(key))) => {
                let files = CertificateFiles {
                    certificate: certificate.clone(),
                    key: key.clone(),
                };
                let (contents, certificate) = files.read()?;
                Ok(CertificateSource::Files {
                    files,
                    contents,
                    certificate,
                })
            }
            (Some(name), (None, None)) => {
                let names = self.names(own_service)?;
                let rules =
                    CertificateRules::new(names, self.certificate_lifetime, self.ca_lifetime);
                let rules = rules.map_err(|error| {
                    Failure::usage(format!("--certificate-lifetime and --ca-lifetime: {error}"))
                })?;
                let name = name.clone();
                Ok(CertificateSource::Secret { name, rules })
            }
            (Some(_), _) => Err(Failure::usage(
                "--certificate-secret and --tls-cert-file or --tls-private-key-file: use the Secret or the files, not both",
            )),
            (None, _) => Err(Failure::usage(
                "no certificate: pass --tls-cert-file and --tls-private-key-file, or --certificate-secret for self-managed certificates",
            )),
        }
    }

    /// The names for a self-managed certificate: `--certificate-names`, or else that of zonewise's own Service.
    fn names(&self, own_service: Option<&str>) -> Result<Vec<String>, Failure> {
        let mut names = self.certificate_names.iter();
        if let Some(name) = names.find(|name| !certs::is_server_name(name)) {
            return Err(Failure::usage(format!(
                "--certificate-names {name:?}: neither a DNS name nor an IP address"
            )));
        }
        if !self.certificate_names.is_empty() {
            return Ok(self.certificate_names.clone());
        }
        let Some((namespace, name)) = own_service.and_then(|service| service.split_once('/'))
        else {
            return Err(Failure::usage(
                "--certificate-secret needs --own-service or --certificate-names, for the names in the certificate",
            ));
        };
        // The API server verifies this name when it calls a webhook through a Service.
        Ok(vec![format!("{name}.{namespace}.svc")])
    }

    /// `None` if clients are not authenticated.
    pub(super) fn client_ca(&self) -> Result<Option<Arc<ClientCa>>, Failure> {
        let Some(file) = self.client_ca_file.clone() else {
            return Ok(None);
        };
        let client_ca = ClientCa::read(file, self.client_subject_names.clone())?;
        Ok(Some(client_ca))
    }

    /// Checks that the flags enable everything that self-managed certificates need.
    pub(super) fn check(
        &self,
        controller: &ControllerArgs,
        has_cluster: bool,
    ) -> Result<(), Failure> {
        if self.certificate_secret.is_none() {
            return Ok(());
        }
        let missing = if !has_cluster {
            "a cluster, not --from-files"
        } else if !controller.is_enabled() {
            "the controller, which --controller false switches off"
        } else if controller.configurations().is_empty() {
            "--webhook-configuration or --validating-webhook-configuration to set the CA bundle"
        } else {
            return Ok(());
        };
        let message = format!(
            "--certificate-secret needs {missing}; or pass --tls-cert-file and --tls-private-key-file"
        );
        Err(Failure::usage(message))
    }
}
