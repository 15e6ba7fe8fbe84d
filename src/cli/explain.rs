//! `zonewise explain`.

use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use clap::builder::BoolishValueParser;
use jiff::Timestamp;
use k8s_openapi::api::core::v1 as core;
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::Api;
use kube::api::{ApiResource, DynamicObject, ListParams, TypeMeta};
use kube::core::Resource;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::connect::{ApiConnection, ClusterArgs};
use super::decisions::DecisionArgs;
use super::{Failure, render};
use crate::api::for_each;
use zonewise_core::cluster::files::{FileError, Objects};
use zonewise_core::cluster::store::Cluster;
use zonewise_core::cluster::wire::Namespace;
use zonewise_core::report::{Filter, Report};
use zonewise_core::words;

/// Explain the decision for each Service
///
/// Reads Nodes, Namespaces, Services and EndpointSlices from a cluster or from files. Decides as the webhook would on
/// the next write of each slice. Shows the decision, its numbers, and what kube-proxy will do in each zone. It changes
/// nothing.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  zonewise explain -n shop web
  zonewise explain -A -o json | jq '.services[] | select(.decision == \"Strip\") | .message'
  kubectl get nodes,namespaces,services,endpointslices -A -o yaml | zonewise explain -f -

Exit status:
  0  success, regardless of the decisions
  2  the cluster or a file can't be read, there is no such Service, or the arguments are wrong")]
pub(super) struct ExplainArgs {
    /// Show only this Service; NAMESPACE/NAME replaces -n
    #[arg(value_name = "[NAMESPACE/]NAME")]
    name: Option<String>,
    /// Show only this namespace; defaults to the kubeconfig context's namespace, or to all namespaces with -f
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Show Services in all namespaces
    #[arg(short = 'A', long, value_parser = BoolishValueParser::new())]
    all_namespaces: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Read Nodes, Namespaces, Services and EndpointSlices from these files or directories instead of a cluster; - is
    /// standard input. The environment variable also applies to demo
    #[arg(short, long = "file", num_args = 1.., value_delimiter = ',', value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Output format; yaml prints the slices as they would be stored
    #[arg(short, long, value_enum, default_value_t)]
    output: ExplainOutput,
    #[command(flatten)]
    decisions: DecisionArgs,
}

#[derive(Debug, Clone, Copy, Default, clap::ValueEnum)]
enum ExplainOutput {
    #[default]
    Table,
    Json,
    Yaml,
}

pub(super) fn run(args: &ExplainArgs) -> Result<(), Failure> {
    let (objects, default_namespace) = if args.files.is_empty() {
        let runtime = tokio::runtime::Runtime::new().map_err(Failure::failed)?;
        runtime.block_on(list(args))?
    } else {
        (
            Objects::read(&args.files).map_err(|error| read_failure(&error, args))?,
            None,
        )
    };
    let filter = filter(args, default_namespace)?;
    let cluster = objects
        .load(args.decisions.store_rules(), Timestamp::now())
        .cluster();
    let report = Report::new(&cluster, &args.decisions.settings(), &objects, &filter);
    if report.services.is_empty() {
        let message = no_match_message(&cluster, &filter);
        if args.name.is_some() || (args.namespace.is_some() && !args.all_namespaces) {
            return Err(Failure::usage(message));
        }
        if matches!(args.output, ExplainOutput::Table) {
            let advice = filter.namespace.map_or("", |_| "; -A shows all namespaces");
            anstream::eprintln!("{message}{advice}");
        }
    }
    print(args.output, &report).or_else(super::ignore_closed_pipe)
}

/// Accepts `web`, `shop/web`, and kubectl's `service/web`.
fn filter(args: &ExplainArgs, default_namespace: Option<String>) -> Result<Filter, Failure> {
    const KINDS: [&str; 3] = ["svc", "service", "services"];
    let (prefix, name) = match args.name.as_deref().map(|name| name.rsplit_once('/')) {
        Some(Some((prefix, name))) => (Some(prefix), Some(name)),
        Some(None) => (None, args.name.as_deref()),
        None => (None, None),
    };
    let prefix = prefix.filter(|prefix| !KINDS.contains(prefix));
    if let (Some(prefix), Some(namespace)) = (prefix, &args.namespace)
        && prefix != namespace
    {
        return Err(Failure::usage(format!(
            "the argument names namespace {prefix}, but -n names {namespace}: remove one of them"
        )));
    }
    let explicit = prefix.map(str::to_owned).or_else(|| args.namespace.clone());
    Ok(Filter {
        namespace: explicit
            .or(default_namespace)
            .filter(|_| !args.all_namespaces),
        name: name.map(str::to_owned),
    })
}

/// The message for a filter that matches no Service, with suggestions.
fn no_match_message(cluster: &Cluster, filter: &Filter) -> String {
    let (namespace, name) = (filter.namespace.as_deref(), filter.name.as_deref());
    let name_suffix = name.map(|name| format!(" {name}")).unwrap_or_default();
    let scope = namespace.map_or_else(|| "any namespace".to_owned(), |n| format!("namespace {n}"));
    let known = cluster.service_names();
    let known: Vec<(&str, &str)> = known.iter().filter_map(|s| s.split_once('/')).collect();
    if known.is_empty() {
        let suffix = if name.is_some() {
            name_suffix
        } else {
            " at all".to_owned()
        };
        return format!("there is no Service{suffix} in the input");
    }
    let found_in = known.iter().filter(|(_, other)| name == Some(other));
    let found_in: Vec<&str> = found_in.map(|(namespace, _)| *namespace).collect();
    let candidates = known
        .iter()
        .filter(|(other, _)| namespace.is_none_or(|n| n == *other));
    let candidates: Vec<&str> = candidates.map(|(_, name)| *name).collect();
    let suggestion = if !found_in.is_empty() {
        format!("it exists in {}", words::short_list(&found_in))
    } else if let Some(similar) =
        name.and_then(|name| words::nearest(name, candidates.iter().copied()))
    {
        format!("did you mean {similar}?")
    } else if let [only] = candidates[..] {
        format!("the only Service is {only}")
    } else if !candidates.is_empty() {
        format!("found {}", words::short_list(&candidates))
    } else {
        let mut namespaces: Vec<&str> = known.iter().map(|(namespace, _)| *namespace).collect();
        namespaces.dedup();
        format!("found Services in {}", words::short_list(&namespaces))
    };
    format!("there is no Service{name_suffix} in {scope}; {suggestion}")
}

/// `-f` consumes all following arguments, so a missing file may be a misplaced Service name.
fn read_failure(error: &FileError, args: &ExplainArgs) -> Failure {
    let may_be_name = |path: &Path| {
        let is_name = |c: char| c.is_ascii_alphanumeric() || "-/".contains(c);
        path.to_str().is_some_and(|path| path.chars().all(is_name))
    };
    let advice = match error {
        FileError::Read { path, source }
            if source.kind() == ErrorKind::NotFound
                && args.name.is_none()
                && args.files.len() > 1
                && may_be_name(path) =>
        {
            "; a Service's name goes before -f"
        }
        _ => "",
    };
    Failure::usage(format!("{error}{advice}"))
}

fn print(output: ExplainOutput, report: &Report) -> std::io::Result<()> {
    match output {
        ExplainOutput::Table => render::report(&mut anstream::stdout().lock(), report),
        ExplainOutput::Json => render::json(report),
        ExplainOutput::Yaml => {
            let mut out = std::io::stdout().lock();
            for slice in report.services.iter().flat_map(|service| &service.stored) {
                let text = serde_saphyr::to_string(slice).map_err(std::io::Error::other)?;
                writeln!(out, "---\n{}", text.trim_end())?;
            }
            Ok(())
        }
    }
}

async fn list(args: &ExplainArgs) -> Result<(Objects, Option<String>), Failure> {
    let connection = args.cluster.connect().await?;
    let nodes = list_kind::<core::Node>(&connection).await?;
    let namespaces = list_kind::<core::Namespace>(&connection).await?;
    let objects = Objects {
        nodes,
        namespaces: namespaces
            .iter()
            .filter_map(|namespace| Namespace::deserialize(namespace).ok())
            .collect(),
        services: list_kind::<core::Service>(&connection).await?,
        slices: list_kind::<EndpointSlice>(&connection).await?,
    };
    Ok((objects, Some(connection.namespace)))
}

async fn list_kind<K: Resource<DynamicType = ()>>(
    connection: &ApiConnection,
) -> Result<Vec<Value>, Failure> {
    let resource = ApiResource::erase::<K>(&());
    let api = Api::<DynamicObject>::all_with(connection.client.clone(), &resource);
    let mut objects = Vec::new();
    let listed = for_each(&api, ListParams::default(), |object| {
        // List items lack `kind` and `apiVersion`, which a printed slice needs.
        let types = Some(TypeMeta::resource::<K>());
        objects.push(json!(DynamicObject { types, ..object }));
    });
    let listed = listed.await;
    listed.map_err(|error| connection.list_failure(&resource.plural, &error))?;
    Ok(objects)
}
