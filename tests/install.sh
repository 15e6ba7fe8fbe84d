#!/usr/bin/env bash
# Usage: install.sh TARGET. Installs zonewise outside the checkout, from TARGET/package and from a git URL, and runs the demo.
# `make test-install` runs it.
set -euo pipefail
target=$(realpath "$1")
checkout=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
# cargo keeps a clone of each git URL, under the last part of the URL.
repository=zonewise-test-$(basename "$work")
trap 'rm -rf "$work" "${CARGO_HOME:-$HOME/.cargo}"/git/{db,checkouts}/"$repository"-*' EXIT
cd "$work"

unoptimized=()
for crate in zonewise-{files,hints,load,report}; do
  unoptimized+=(--config "profile.dev.package.$crate.opt-level=0")
done

# Installs into the folder $1, with the other arguments. The build reuses the checkout's dependencies, and optimizes nothing else.
install_and_run() {
  touch "$1.began"
  cargo install --locked --debug --root "$1" --target-dir "$target" "${@:2}" \
    "${unoptimized[@]}" \
    --config 'profile.dev.debug=false' --config 'profile.dev.incremental=false' 2>&1 | tee "$1.log"
  # cargo assumes that the files of a git checkout never change, so the next run would install this run's build.
  # The checkout would also reuse the result of this build script, which knows no commit.
  find "$target"/debug/build/zonewise* -type f -newer "$1.began" -delete
  grep -q 'Compiling.* zonewise-hints' "$1.log" || { echo "cargo reused an earlier build; remove $target/debug" >&2; exit 1; }
  [[ $(ls "$1/bin") = zonewise ]] || { echo "$1/bin has more than zonewise" >&2; exit 1; }
  "$1/bin/zonewise" demo --once >"$1/demo.log"
  echo "$1: the demo passes"
}

"$ZONEWISE_HELM" template zonewise "$target"/package/zonewise-*.tgz --kube-version 1.30.0 >/dev/null

for crate in "$target"/package/*.crate; do tar -xmzf "$crate"; done
# `cargo package --workspace` also compiles these libraries, which nothing below does.
if grep -rnE '(path *= *|include_(str|bytes)!\()"\.\./\.\./' zonewise-fuzz-*/src zonewise-test-support-*/; then
  echo 'The crate lacks these files: read them at run time' >&2
  exit 1
fi
# No registry has the libraries, so the lock file must name the unpacked crates.
patch=()
for crate in zonewise-{client,files,hints,load,report,server,simulator}; do
  patch+=(--config "patch.crates-io.$crate.path='$(realpath "$crate"-*)'")
done
(cd zonewise-[0-9]* && cargo update --workspace "${patch[@]}")
install_and_run from-crates --path zonewise-[0-9]* "${patch[@]}"

# The repository has the files as they are in the checkout, committed or not.
git init --quiet "$repository"
in_copy=(git --git-dir "$work/$repository/.git" --work-tree "$checkout" -c user.name=test -c user.email=test@example.com)
"${in_copy[@]}" add --all
"${in_copy[@]}" commit --quiet --no-verify --no-gpg-sign --message 'Copy the checkout'
install_and_run from-git --git "file://$work/$repository"
