//! `zonewise isolate`.

mod installed;
mod progress;
mod status;
mod table;

use std::io::{self, Write};
use std::time::Duration;

use jiff::Timestamp;
use kube::Client;
use serde::Serialize;
use zonewise_client::data_plane::Detection;
use zonewise_client::docs::doc_link;
use zonewise_client::duration::HumanDuration;
use zonewise_files::{Problem, Retention};
use zonewise_hints::cluster::metadata::isolation::Isolation;
use zonewise_hints::cluster::store::Writer;
use zonewise_hints::settings::Mode;
use zonewise_hints::words;
use zonewise_report::{IsolatedZoneReport, SCHEMA_VERSION};

use self::installed::InstalledArgs;
use crate::cli::flags::connect::{ClusterArgs, warn_about_commands};
use crate::cli::flags::files::{self, FileArgs};
use crate::cli::flags::given::is_given;
use crate::cli::flags::replicas::ReplicaArgs;
use crate::cli::flags::values;
use crate::cli::reading::installed::Discovery;
use crate::cli::render::{self, Output, interaction};
use crate::cli::support::{Failure, ignore_closed_pipe, warn};
use crate::isolate::annotation::Annotation;
use crate::isolate::change::Change;
use crate::isolate::installation;
use crate::isolate::preview::{ClusterCopy, Preview};
use crate::replicas::Installation;

/// Stop other zones from using the endpoints in a sick zone
///
/// Until it expires, an isolation applies to all Services that are opted in or that the safety net
/// protects. The zone's own clients stay on its own endpoints. The command first shows who borrows
/// from the zone, each Service's load afterwards, and the Services that it can't help. It then
/// asks, annotates zonewise's Namespace, and waits until the slices follow.
///
/// Without a zone, it shows the present isolations. The installation's settings are the defaults of the flags under
/// Installation and Decisions.
#[derive(Debug, clap::Args)]
#[command(after_help = concat!("Examples:
  zonewise isolate
  zonewise isolate zone-c --dry-run
  zonewise isolate zone-c --for 1h
  zonewise isolate --end
  zonewise isolate zone-c --dry-run -f examples/cluster.yaml

Exit status:
  0  the slices follow the change, or the command did not wait for them
  1  you declined, or the annotation is changed but some slices do not follow
  2  the arguments, the zone, the installation or the permissions do not allow it, or the API server fails

The limits and the permissions: ", doc_link!("cli.md#isolate")))]
#[command(group = clap::ArgGroup::new("change").args(["zone", "end"]).multiple(true))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(in crate::cli) struct IsolateArgs {
    /// The zone, as in the nodes' label topology.kubernetes.io/zone
    zone: Option<String>,
    /// How long the isolation lasts, at most 168h. For a zone that is isolated already, this replaces the expiry
    #[arg(long = "for", requires = "zone", default_value = "1h", value_parser = values::isolation, value_name = "DURATION")]
    duration: Duration,
    /// End the isolation of the zone, or of all zones
    #[arg(long, conflicts_with_all = ["duration", "add"])]
    end: bool,
    /// Isolate the zone although another zone is isolated
    #[arg(long, requires = "zone")]
    add: bool,
    /// Show what would happen, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt
    #[arg(short, long, requires = "change")]
    yes: bool,
    /// Stop waiting if no slice follows for this long; 0s does not wait
    #[arg(long, default_value = "45s", value_parser = values::duration, value_name = "DURATION")]
    timeout: Duration,
    /// Output format
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
    #[command(flatten)]
    files: FileArgs,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    replicas: ReplicaArgs,
    #[command(flatten)]
    installed: InstalledArgs,
}

pub(super) fn run(args: &IsolateArgs) -> Result<(), Failure> {
    if !args.files.is_empty() {
        if args.writes() {
            return Err(Failure::usage("files allow only a preview: pass --dry-run"));
        }
        return crate::cli::support::block_on(preview_files(args));
    }
    if args.writes() && !args.yes {
        interaction::require_terminal("what would happen")?;
    }
    crate::cli::support::block_on(isolate(args))
}

/// Shows the isolations in the files, or previews the change on them.
async fn preview_files(args: &IsolateArgs) -> Result<(), Failure> {
    let namespace = &args.replicas.zonewise_namespace;
    let mut writer = Writer::with_options(args.installed.decisions.assumed_options(namespace));
    let mut input = args.files.load(None, Retention::Rows, &mut writer)?;
    files::warn(&input.warnings);
    let (detection, _) = Detection::of_files(&mut input).await;
    let mut copy = args.installed.copy(writer, &detection);
    copy.use_files(&input);
    if args.only_shows() {
        let current = copy.cluster().capacity().isolation.clone();
        let is_invalid = copy.cluster().invalid_isolation().is_some();
        return status::print(current, is_invalid, args.output);
    }
    let mut problems = input.warnings.iter().map(|it| it.problem);
    if !args.end && problems.any(|it| it == Problem::NoNodes) {
        return Err(Failure::usage("the preview needs the Nodes"));
    }
    args.print_dry_run(&mut copy)
}

async fn isolate(args: &IsolateArgs) -> Result<(), Failure> {
    let connection = if args.writes() {
        args.cluster.connect_to_write().await?
    } else {
        args.cluster.connect().await?
    };
    let client = &connection.client;

    // 1. Find the installation. The isolations are stored on its Namespace, so nothing works if that is unknown.
    let search = args.replicas.search(args.installed.decisions.own_service());
    let discovery = Discovery::run(client, &search).await;
    if discovery.is_elsewhere
        && let Some(problem) = &discovery.problem
    {
        return Err(Failure::usage(problem));
    }
    let installed = discovery.args_or(&args.installed);
    let namespace = discovery.namespace_or(&args.replicas.zonewise_namespace);
    discovery.announce();
    if args.only_shows() {
        let read = Annotation::read(client, namespace).await?;
        status::print(read.isolation, read.is_invalid, args.output)?;
        if search.is_anywhere {
            discovery.check_read("its isolations may be in another namespace")?;
        }
        return Ok(());
    }
    if !args.dry_run && !args.end {
        check_installation(args, client, namespace, installed).await?;
    }
    if discovery.is_absent() {
        warn(&format!(
            "zonewise is not installed in namespace {namespace}, so the preview uses this command's flags"
        ));
    }
    // 2. Copy the cluster for the preview. The preview promises writes, and the command waits for them. So it must know
    // if the installation's mode holds them back.
    let writer = Writer::with_options(discovery.options(&installed.decisions, namespace));
    let mut copy = installed.copy(writer, &Detection::in_haste(client).await);
    let mode = discovery.mode();
    let is_off = mode == Some(Mode::Off);
    if is_off {
        warn("zonewise is in mode Off, so no slice follows until it is on again");
    } else if mode == Some(Mode::Observe) && !is_given("mode") {
        copy.surveyor.settings.mode = Mode::Observe;
    }
    let configuration = installed.webhook_configuration.as_deref();
    let scopes = discovery.scopes_or_warn(client, configuration).await;
    copy.surveyor.set_scopes(scopes);
    copy.list(client, &args.change()).await?;
    if args.dry_run {
        args.print_dry_run(&mut copy)?;
        return discovery.check_read("the preview may be wrong");
    }

    // 3. Write the annotation, and wait until the controller has updated the slices.
    let (preview, next) = annotate(args, client, namespace, &mut copy).await?;
    let waits = installed.controller && !is_off && !args.timeout.is_zero();
    let followed = if waits {
        progress::follow(client, &mut copy, &preview, args.timeout).await
    } else {
        Ok(())
    };
    if !installed.controller {
        warn("zonewise runs without its controller, so each slice follows only at its next write");
    }
    // Without waiting, the command knows that the slices follow only if none needs a write.
    let is_done = preview.writes == 0 || (waits && followed.is_ok());
    args.print_result(&preview, &next, is_done && !discovery.has_failed_read)?;
    followed?;
    discovery.check_read("it is unknown whether all slices follow the changed annotation")
}

/// Fails unless zonewise runs. Ending an isolation skips this check, so that it also works while zonewise is down.
async fn check_installation(
    args: &IsolateArgs,
    client: &Client,
    namespace: &str,
    installed: &InstalledArgs,
) -> Result<(), Failure> {
    let installation = Installation {
        namespace: namespace.to_owned(),
        ..args.replicas.installation()
    };
    installation::check_running(client, &installation, &installed.lease_name).await?;
    if let Some(warning) = installation::check_replicas(client, &installation).await? {
        warn(&warning);
    }
    Ok(())
}

/// Shows the preview, asks, and writes the annotation. Returns the preview and the annotation's new value.
async fn annotate(
    args: &IsolateArgs,
    client: &Client,
    namespace: &str,
    copy: &mut ClusterCopy<'_>,
) -> Result<(Preview, Isolation), Failure> {
    let annotation = Annotation::read(client, namespace).await?;
    let change = args.change();
    let current = annotation.isolation.clone().at(Timestamp::now());
    let preview = copy.try_out(&change, &current)?;
    // The user may take long to answer, so each call computes the expiry anew.
    let replace = async |dry_run| {
        let next = change.apply(&current, Timestamp::now());
        let replaced = annotation.replace(client, &next, dry_run).await;
        replaced.map(|()| next)
    };
    if annotation.is_invalid {
        warn(
            "an entry of the present annotation is invalid and isolates nothing; this command removes it",
        );
    }
    match args.output {
        Output::Table => args.print_table(&mut anstream::stdout(), &preview)?,
        // Standard output is for the JSON, but the user must see what they confirm.
        Output::Json if !args.yes => args.print_table(&mut anstream::stderr(), &preview)?,
        Output::Json => {}
    }
    if !args.yes {
        // A dry run reveals a missing permission before the user is asked.
        replace(true).await?;
        // A long table has pushed this warning off the screen.
        table::filled_pods(&mut anstream::stderr(), &preview)?;
        interaction::confirm(&words::printable(&args.question()))?;
    }
    let next = replace(false).await?;
    Ok((preview, next))
}

impl IsolateArgs {
    fn only_shows(&self) -> bool {
        self.zone.is_none() && !self.end
    }

    fn writes(&self) -> bool {
        !self.dry_run && !self.only_shows()
    }

    fn change(&self) -> Change {
        match self.zone.clone() {
            Some(zone) if !self.end => Change::Start {
                zone,
                duration: self.duration,
                is_additional: self.add,
            },
            zone => Change::End { zone },
        }
    }

    fn question(&self) -> String {
        match self.change() {
            Change::Start { zone, duration, .. } => {
                format!("Isolate {zone} for {}?", HumanDuration(duration))
            }
            Change::End { zone: Some(zone) } => format!("End the isolation of {zone}?"),
            Change::End { zone: None } => "End every isolation?".to_owned(),
        }
    }

    fn print_table(&self, out: &mut impl Write, preview: &Preview) -> Result<(), Failure> {
        let printed = if self.end {
            table::end(out, preview)
        } else {
            table::start(out, preview)
        };
        // Only the reservations come with kubectl commands.
        if !preview.reservations.is_empty() {
            warn_about_commands();
        }
        printed.or_else(ignore_closed_pipe)
    }

    fn print_dry_run(&self, copy: &mut ClusterCopy<'_>) -> Result<(), Failure> {
        let current = copy.cluster().capacity().isolation.clone();
        let preview = copy.try_out(&self.change(), &current)?;
        match self.output {
            Output::Table => self.print_table(&mut anstream::stdout(), &preview),
            Output::Json => self.print_json(&preview, &current, false),
        }
    }

    fn print_result(
        &self,
        preview: &Preview,
        next: &Isolation,
        is_done: bool,
    ) -> Result<(), Failure> {
        if let Output::Json = self.output {
            return self.print_json(preview, next, is_done);
        }
        let zones = IsolatedZoneReport::all(next);
        let mut parts: Vec<_> = zones.iter().map(IsolatedZoneReport::message).collect();
        if parts.is_empty() {
            parts.push("no zone is isolated".to_owned());
        }
        if is_done && preview.writes > 0 {
            parts.push(format!("{} written", words::count(preview.writes, "slice")));
        }
        let line = words::printable(&parts.join("; "));
        writeln!(io::stdout(), "{line}").or_else(ignore_closed_pipe)
    }

    fn print_json(
        &self,
        preview: &Preview,
        isolation: &Isolation,
        done: bool,
    ) -> Result<(), Failure> {
        #[derive(Serialize)]
        #[serde(rename_all = "camelCase")]
        struct Document<'a> {
            schema_version: u32,
            dry_run: bool,
            done: bool,
            isolated_zones: Vec<IsolatedZoneReport>,
            #[serde(flatten)]
            preview: &'a Preview,
        }
        let document = Document {
            schema_version: SCHEMA_VERSION,
            dry_run: self.dry_run,
            done,
            isolated_zones: IsolatedZoneReport::all(isolation),
            preview,
        };
        render::json(&document).or_else(ignore_closed_pipe)
    }
}
