//! Runs the real helm.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::sync::{Arc, LazyLock, Mutex, OnceLock};

use serde_json::Value;
use tempfile::TempDir;

use super::tools::{chart, tool};

/// A helm binary with an empty home, isolated from the user's settings.
pub struct Helm {
    program: PathBuf,
    home: TempDir,
}

#[derive(Debug, Clone)]
pub struct Release {
    pub chart: PathBuf,
    pub name: String,
    pub namespace: String,
}

impl Release {
    pub fn new(name: &str, namespace: &str) -> Self {
        Self {
            chart: chart(),
            name: name.to_owned(),
            namespace: namespace.to_owned(),
        }
    }

    /// The name and namespace that the docs use.
    pub fn usual() -> Self {
        Self::new("zonewise", "zonewise")
    }
}

impl Helm {
    pub fn four() -> Self {
        Self::at(tool("ZONEWISE_HELM", "helm", "v4.", "helm"))
    }

    pub fn three() -> Self {
        Self::at(tool("ZONEWISE_HELM_3", "helm", "v3.", "helm"))
    }

    fn at(program: PathBuf) -> Self {
        let home = TempDir::new().expect("a temporary folder can be made");
        Self { program, home }
    }

    pub fn program(&self) -> &Path {
        &self.program
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(&self.program);
        // Helm runs too briefly to need its garbage collector, which takes a quarter of its CPU.
        command.env("GOGC", "off");
        command.args(arguments).env_remove("KUBECONFIG");
        for variable in [
            "HELM_CACHE_HOME",
            "HELM_CONFIG_HOME",
            "HELM_DATA_HOME",
            "HOME",
        ] {
            command.env(variable, self.home.path());
        }
        command
    }

    /// Returns helm's output, or its error message.
    pub fn run(&self, arguments: &[&str]) -> Result<String, String> {
        output_of(&self.command(arguments).output().expect("helm runs"))
    }

    /// `helm lint --strict`.
    pub fn lint(&self, values: &Value) -> Result<String, String> {
        let file = self.values_file(values);
        let chart = chart();
        self.run(&["lint", "--strict", &text(&chart), "--values", &text(&file)])
    }

    /// The output of `helm template`, or its error. Tests that render the chart with the same values share one run.
    pub fn template(&self, release: &Release, values: &Value) -> Result<String, String> {
        let run = || self.template_file(release, &self.values_file(values));
        // A test changes its copy of the chart between two runs.
        if release.chart != chart() {
            return run();
        }
        let key = CacheKey {
            program: self.program.clone(),
            release: [release.name.clone(), release.namespace.clone()],
            values: values.to_string(),
        };
        let mut renderings = RENDERINGS.lock().expect("no holder of the lock panics");
        let shared = Arc::clone(renderings.entry(key).or_default());
        drop(renderings);
        shared.get_or_init(run).clone()
    }

    /// Like `template`, with a values file and without the cache.
    pub fn template_file(&self, release: &Release, values: &Path) -> Result<String, String> {
        self.template_with(release, values, &[])
    }

    /// Like `template_file`, with more flags.
    pub fn template_with(
        &self,
        release: &Release,
        values: &Path,
        flags: &[&str],
    ) -> Result<String, String> {
        let usual = [
            "template",
            &release.name,
            &text(&release.chart),
            "--namespace",
            &release.namespace,
            // If built with `go install`, helm 3 assumes Kubernetes 1.20.
            "--kube-version",
            "1.30.0",
            "--values",
            &text(values),
        ];
        self.run(&[&usual, flags].concat())
    }

    /// The objects of `helm template`.
    pub fn objects(&self, release: &Release, values: &Value) -> Objects {
        let text = self.template(release, values);
        let text = text.unwrap_or_else(|error| panic!("{} with {values}: {error}", release.name));
        Objects::parse(&text)
    }

    /// A file with these values; the same values give the same file.
    pub fn values_file(&self, values: &Value) -> PathBuf {
        use std::hash::{DefaultHasher, Hash as _, Hasher as _};
        let text = values.to_string();
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        let path = self.home.path().join(format!("{:x}.json", hasher.finish()));
        std::fs::write(&path, text).expect("values can be written");
        path
    }
}

/// The cache key for `helm template`.
#[derive(PartialEq, Eq, Hash)]
struct CacheKey {
    program: PathBuf,
    release: [String; 2],
    values: String,
}

static RENDERINGS: LazyLock<Mutex<HashMap<CacheKey, Shared>>> = LazyLock::new(Mutex::default);

type Shared = Arc<OnceLock<Result<String, String>>>;

/// Stdout on success; stdout and stderr on failure.
pub fn output_of(output: &Output) -> Result<String, String> {
    let [out, err] =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    if output.status.success() {
        Ok(out)
    } else {
        Err(out + &err)
    }
}

/// A path as an argument.
pub fn text(path: &Path) -> String {
    path.display().to_string()
}

/// Kubernetes objects, in order of kind and name.
#[derive(Debug, Clone, PartialEq)]
pub struct Objects(pub Vec<Value>);

impl Objects {
    /// From YAML documents. A List counts as its items.
    pub fn parse(text: &str) -> Self {
        let documents: Vec<Value> =
            serde_saphyr::from_multiple(text).unwrap_or_else(|error| panic!("{error}:\n{text}"));
        let mut all = Vec::new();
        for document in documents.into_iter().filter(|it| !it.is_null()) {
            match document["items"].as_array() {
                Some(items) => all.extend_from_slice(items),
                None => all.push(document),
            }
        }
        all.sort_by_key(|object| {
            (
                object["kind"].to_string(),
                object["metadata"]["name"].to_string(),
            )
        });
        Self(all)
    }

    /// The objects of a kind, without hooks.
    pub fn all(&self, kind: &str) -> Vec<&Value> {
        let own = self.0.iter().filter(|object| !is_hook(object));
        own.filter(|object| object["kind"] == kind).collect()
    }

    pub fn hooks(&self) -> Vec<&Value> {
        self.0.iter().filter(|object| is_hook(object)).collect()
    }

    /// The only object of a kind, ignoring hooks.
    pub fn the(&self, kind: &str) -> &Value {
        let all = self.all(kind);
        assert_eq!(all.len(), 1, "objects of kind {kind}");
        all[0]
    }

    /// The replicas' container.
    pub fn container(&self) -> &Value {
        &self.the("Deployment")["spec"]["template"]["spec"]["containers"][0]
    }

    /// The arguments of the container.
    pub fn arguments(&self) -> Vec<&str> {
        let arguments = self.container()["args"].as_array();
        let arguments = arguments.expect("the container has arguments");
        arguments.iter().filter_map(Value::as_str).collect()
    }

    /// The value of a flag, from an argument or a variable.
    pub fn flag(&self, name: &str) -> Option<&str> {
        let mut flags = flags(self.container()).into_iter();
        flags.find_map(|(flag, value)| (flag == name).then_some(value))
    }
}

/// An argument as the kubelet passes it on: `$$` becomes `$`, and `$(NAME)` would be replaced.
pub fn expanded(argument: &str) -> String {
    let parts = argument
        .split("$$")
        .map(|it| it.replace("$(", "(expanded "));
    parts.collect::<Vec<_>>().join("$")
}

/// A container's environment variables that have a literal value.
pub fn variables(container: &Value) -> Vec<(&str, &str)> {
    let all = container["env"].as_array().into_iter().flatten();
    all.filter_map(|it| it["name"].as_str().zip(it["value"].as_str()))
        .collect()
}

/// The flags that a container's arguments and variables set, with their values.
pub fn flags(container: &Value) -> Vec<(String, &str)> {
    let arguments = container["args"].as_array().into_iter().flatten();
    let arguments = arguments.filter_map(|it| it.as_str()?.split_once('='));
    let flag = |name: &str| {
        name.replace("ZONEWISE", "-")
            .replace('_', "-")
            .to_lowercase()
    };
    let all = arguments.chain(variables(container));
    all.map(|(name, value)| (flag(name), value)).collect()
}

fn is_hook(object: &Value) -> bool {
    object["metadata"]["annotations"]["helm.sh/hook"].is_string()
}
