//! Gives a command the settings of the installation. They replace the defaults, so a flag or a variable wins.

use clap::{Arg, ArgMatches, Args, Command};
use kube::Client;
use zonewise_client::webhook_configuration::scope::Scope;
use zonewise_hints::cluster::store::ClusterOptions;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_load::{Health, NetInstallation};

use crate::cli::flags::decisions::{CHART_DEFAULTS, DecisionArgs};
use crate::cli::flags::given::is_given;
use crate::cli::flags::values;
use crate::replicas::installed::{Flags, Installed, ScopesError, Search, SearchError, scopes_of};

/// Parses a command line with these defaults.
type Parse = fn(&Flags) -> Result<ArgMatches, clap::Error>;

/// The result of a command's search for the installation.
pub(in crate::cli) struct Discovery<A> {
    /// The installation, and the flags `A` with its values. `None` if the command's own flags must do.
    pub found: Option<(Installed, A)>,
    /// Why settings may be missing.
    pub problem: Option<String>,
    /// Whether even the installation's namespace is unknown.
    pub is_elsewhere: bool,
    /// Whether the `problem` is that the API server failed to answer.
    pub has_failed_read: bool,
}

impl<A: Args> Discovery<A> {
    /// Nothing is installed.
    pub(in crate::cli) fn absent() -> Self {
        Self {
            found: None,
            problem: None,
            is_elsewhere: false,
            has_failed_read: false,
        }
    }

    /// Something may be installed, but its settings can't be read.
    fn unknown(why: &str) -> Self {
        Self {
            problem: Some(format!("the installation's settings are unknown: {why}")),
            ..Self::absent()
        }
    }

    /// Takes every flag of `A` except `--mode`: a command shows or removes hints even if the installation writes none.
    pub(in crate::cli) async fn run(client: &Client, search: &Search) -> Self {
        Self::run_with(client, search, parse, "pass").await
    }

    /// The same for a command that does not take the flags of `A` itself.
    pub(in crate::cli) async fn without_own_flags(client: &Client, search: &Search) -> Self {
        Self::run_with(
            client,
            search,
            parse_defaults::<A>,
            "this command assumes the default of",
        )
        .await
    }

    /// A problem has the words `if_missing` before the flags whose values are unknown.
    async fn run_with(client: &Client, search: &Search, parse: Parse, if_missing: &str) -> Self {
        let installed = match search.run(client).await {
            Ok(Some(installed)) => installed,
            Ok(None) => return Self::absent(),
            Err(error) => {
                return Self {
                    is_elsewhere: matches!(error, SearchError::Elsewhere(_)),
                    has_failed_read: error.is_failed_read(),
                    ..Self::unknown(&error.to_string())
                };
            }
        };

        let mut flags = installed.flags.clone();
        for default in CHART_DEFAULTS {
            let value = Some(default.of_serve.into());
            flags.entry(default.flag.into()).or_insert(value);
        }
        let wanted = A::augment_args(Command::new("wanted"));
        let is_wanted = |name: &str| {
            let mut args = wanted.get_arguments();
            args.any(|arg| arg.get_long() == Some(name))
        };
        flags.retain(|name, _| name != "mode" && is_wanted(name));

        let origin = &installed.origin;
        let args = match parse(&flags).and_then(|matches| A::from_arg_matches(&matches)) {
            Ok(args) => args,
            Err(error) => {
                // clap's message begins with "error: invalid value …". Its other lines are about this command's usage.
                let message = error.to_string();
                let first_line = message.lines().next().unwrap_or_default();
                let invalid_value = first_line.trim_start_matches("error: ");
                let why = format!("{origin} has an {invalid_value}; use a client of its version");
                return Self::unknown(&why);
            }
        };

        // A flag has no value here if the installation takes it from another object.
        let mut missing = Vec::new();
        for (name, value) in &flags {
            if value.is_none() && !is_given(&name.replace('-', "_")) {
                missing.push(format!("--{name}"));
            }
        }
        let problem = if missing.is_empty() {
            None
        } else {
            let missing = missing.join(" and ");
            Some(format!(
                "{origin} takes values from other objects; {if_missing} {missing}"
            ))
        };
        Self {
            found: Some((installed, args)),
            problem,
            ..Self::absent()
        }
    }

    pub(in crate::cli) fn installed(&self) -> Option<&Installed> {
        self.found.as_ref().map(|(installed, _)| installed)
    }

    /// The options of the cache. `namespace` is zonewise's, unless the installation was found.
    pub(in crate::cli) fn options(
        &self,
        decisions: &DecisionArgs,
        namespace: &str,
    ) -> ClusterOptions {
        let Some(installed) = self.installed() else {
            let mut options = decisions.assumed_options(namespace);
            // An installation that can't be read may lack the safe start, so no advice relies on it.
            options.safe_start &= self.is_absent() || is_given("safe_start");
            return options;
        };
        let mut options = decisions.cluster_options_in(&installed.namespace);
        // `serve` decides these in the same way.
        let has_leader = installed.flag("controller") != Some("false");
        options.lacks_cpu_samples = installed.flags.contains_key("load-query") || !has_leader;
        // The chart grants the permission for any of these three settings.
        options.lacks_metrics_role = installed.flag("measure-load") == Some("false")
            && installed.flag("weights-from") != Some("load")
            && !matches!(installed.flag("safety-net"), Some("" | "true"));
        options.safe_start &= has_leader;
        options.leader_picks = has_leader && self.mode() != Some(Mode::Off);
        options
    }

    /// The mode in the installation's flags. `None` without an installation, or a valid flag.
    pub(in crate::cli) fn mode(&self) -> Option<Mode> {
        values::named(values::MODES, self.installed()?.flag("mode")?)
    }

    /// Whether the safety net can act, as far as the installation's objects show that.
    pub(in crate::cli) async fn net_installation(&self, client: &Client) -> NetInstallation {
        let mut installation = self.net_installation_by_deployment();
        if installation.health != Health::NoReplica
            && let Some(installed) = self.installed()
            && let Some(name) = installed.flag("webhook-configuration")
            && let Err(error) = scopes_of(client, name).await
        {
            installation.health = match error {
                ScopesError::NotFound(_) => Health::NoWebhook,
                _ => Health::Unknown,
            };
        }
        installation
    }

    /// The same, for a caller that has already seen the webhook configuration.
    pub(in crate::cli) fn net_installation_by_deployment(&self) -> NetInstallation {
        let Some(installed) = self.installed() else {
            let health = if self.is_absent() {
                Health::NotInstalled
            } else {
                Health::Unknown
            };
            return NetInstallation { mode: None, health };
        };
        let mode = self.mode();
        let is_mode_unknown = mode.is_none() && installed.flags.contains_key("mode");

        let mut health = Health::Running;
        if installed.has_ready_replica() == Some(false) {
            health = Health::NoReplica;
        } else if is_mode_unknown || installed.has_ready_replica().is_none() {
            health = Health::Unknown;
        }
        NetInstallation { mode, health }
    }

    /// Flags that the running command does not take, with the installation's values or else their defaults. `None` if
    /// this version does not accept one of those values.
    pub(in crate::cli) fn other_args<B: Args>(&self) -> Option<B> {
        let flags = self.installed().map(|it| it.flags.clone());
        let matches = parse_defaults::<B>(&flags.unwrap_or_default()).ok()?;
        B::from_arg_matches(&matches).ok()
    }

    pub(in crate::cli) fn args_or<'a>(&'a self, own: &'a A) -> &'a A {
        match &self.found {
            Some((_, args)) => args,
            None => own,
        }
    }

    pub(in crate::cli) fn namespace_or<'a>(&'a self, own: &'a str) -> &'a str {
        match self.installed() {
            Some(installed) => &installed.namespace,
            None => own,
        }
    }

    /// The selectors of the webhook `configuration`, which defaults to the installation's. Empty if they are unknown.
    pub(in crate::cli) async fn scopes_or_warn(
        &self,
        client: &Client,
        configuration: Option<&str>,
    ) -> Vec<Scope> {
        let scopes = match (self.installed(), configuration) {
            (Some(installed), _) => installed.scopes(client, configuration).await,
            (None, Some(name)) => scopes_of(client, name).await,
            (None, None) => Ok(Vec::new()),
        };
        match scopes {
            Ok(scopes) => scopes,
            Err(why) => {
                crate::cli::support::warn(&format!(
                    "the webhook's selectors are unknown, so zonewise assumes that they select every slice: {why}"
                ));
                Vec::new()
            }
        }
    }

    /// Whether an installation may have other settings than those found, or other selectors than `scopes`.
    pub(in crate::cli) fn lacks_settings(&self, scopes: &[Scope]) -> bool {
        let configuration = self
            .installed()
            .and_then(|it| it.flag("webhook-configuration"));
        self.problem.is_some() || (configuration.is_some() && scopes.is_empty())
    }

    /// Fails with the `consequence` if the API server failed to answer. `strip` and `isolate` are for emergencies, so they
    /// first do what they can.
    pub(in crate::cli) fn check_read(
        &self,
        consequence: &str,
    ) -> Result<(), crate::cli::support::Failure> {
        if !self.has_failed_read {
            return Ok(());
        }
        Err(crate::cli::support::Failure::usage(format!(
            "the installation can't be read, so {consequence}; run the command again"
        )))
    }

    /// Whether the search has shown that nothing is installed.
    pub(in crate::cli) fn is_absent(&self) -> bool {
        self.found.is_none() && self.problem.is_none()
    }

    /// A user who names a namespace expects an installation there.
    pub(in crate::cli) fn warn_if_absent(&self, namespace: &str) {
        if self.is_absent() && is_given("zonewise_namespace") {
            crate::cli::support::warn(&format!(
                "zonewise is not installed in namespace {namespace}, so this command uses its own settings"
            ));
        }
    }

    /// Says on standard error where the settings came from.
    pub(in crate::cli) fn announce(&self) {
        if let Some(installed) = self.installed() {
            anstream::eprintln!("Settings from {}.", words::printable(&installed.origin));
        }
        if let Some(problem) = &self.problem {
            crate::cli::support::warn(problem);
        }
    }
}

/// Parses the command line again with other defaults, and returns the arguments of the subcommand.
fn parse(defaults: &Flags) -> Result<ArgMatches, clap::Error> {
    let command = crate::cli::command()
        .mut_subcommands(|command| command.mut_args(|arg| with_default(arg, defaults)));
    let subcommand = command.try_get_matches()?.remove_subcommand();
    Ok(subcommand.map_or_default(|(_, matches)| matches))
}

/// Parses an empty command line into the flags of `A`, with other defaults.
fn parse_defaults<A: Args>(defaults: &Flags) -> Result<ArgMatches, clap::Error> {
    let command = A::augment_args(Command::new("defaults"));
    let command = command.mut_args(|arg| with_default(arg, defaults));
    command.try_get_matches_from(["defaults"])
}

fn with_default(arg: Arg, defaults: &Flags) -> Arg {
    if let Some(flag) = arg.get_long()
        && let Some(Some(value)) = defaults.get(flag)
    {
        // A switch such as `--safety-net` may stand without its value.
        if value.is_empty() && arg.is_require_equals_set() {
            return arg.default_value("true");
        }
        return arg.default_value(value);
    }
    arg
}
