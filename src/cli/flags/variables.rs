//! The environment variables of flags.

pub(in crate::cli) fn variable_name(flag: &str) -> String {
    format!("ZONEWISE_{}", flag.replace('-', "_").to_uppercase())
}

/// Gives a visible `--some-flag` the variable `ZONEWISE_SOME_FLAG`. If that is not set, the variable of an alias applies.
pub(in crate::cli) fn with_variable(arg: clap::Arg) -> clap::Arg {
    if arg.is_hide_set() {
        return arg;
    }
    let Some(long) = arg.get_long() else {
        return arg;
    };
    // clap reads only one variable for a flag, so it gets the first that is set.
    let names = std::iter::once(long).chain(arg.get_all_aliases().unwrap_or_default());
    let mut variables = names.map(variable_name);
    let set = variables.find(|variable| std::env::var_os(variable).is_some());
    let variable = set.unwrap_or_else(|| variable_name(long));
    arg.env(variable)
}
