# shellcheck shell=bash disable=SC2034
# Sourced first by every step. Changes to the repository's root, reports the step's time when it ends, and provides the
# functions that install tools. Tools that are not Debian packages go below the target directory.
set -euo pipefail
step="$(basename "$(realpath "$(dirname "$0")")")/$(basename "$0")"
cd "$(dirname "${BASH_SOURCE[0]}")/.."

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
tools="$target/ci-tools"
scratch=$(mktemp -d)
mkdir -p "$tools"
# The compiler's allocator uses huge pages only when asked to, and is about 5 % faster with them.
export MALLOC_CONF=thp:always,metadata_thp:always
export PYTHONDONTWRITEBYTECODE=1 RUFF_NO_CACHE=true MYPY_CACHE_DIR="$tools/mypy-cache"

report_time() {
  local result=ok cpu
  [ "$1" -eq 0 ] || result=FAILED
  # In a pipe, `times` would run in a subshell that has no children.
  times >"$scratch/times"
  cpu=$(tr 'ms,' '  .' <"$scratch/times" | awk '{ sum += 60 * ($1 + $3) + $2 + $4 } END { printf "%d", sum }')
  rm -rf "$scratch"
  printf '%-20s %-6s %5d s wall %5d s CPU\n' "$step" "$result" "$SECONDS" "$cpu" | tee -a "${CI_TIMES:-/dev/null}"
}
trap 'report_time $?' EXIT
# Without these, a step that a signal ends would report the status of its last finished command.
trap 'exit 130' INT
trap 'exit 143' TERM
printf '\n== %s\n' "$step"

# debian PACKAGE...
debian() {
  [ "$(dpkg-query -W -f '${db:Status-Status}\n' "$@" 2>/dev/null | grep -cx installed)" -ne $# ] || return 0
  apt-get -o DPkg::Lock::Timeout=600 update -q >/dev/null
  DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -yq --no-install-recommends "$@" >/dev/null
}

need_npm() {
  command -v npm >/dev/null && printf '%s\n' v26 "$(node --version)" | sort --check=quiet --version-sort && return
  echo "the linters and the browser tests need Node.js 26 or later, with npm" >&2
  return 1
}

# Installs the front end's development tools into node/interfaces/node_modules.
front_end_tools() {
  need_npm
  npm ci --prefix node/interfaces --ignore-scripts --prefer-offline --loglevel error >/dev/null
}

# from_npm DIRECTORY PACKAGE...
from_npm() {
  need_npm
  npm install --silent --no-audit --no-fund --prefix "$tools/$1" "${@:2}" >/dev/null
  export PATH="$tools/$1/node_modules/.bin:$PATH"
}

# from_pypi DIRECTORY REQUIREMENT...
from_pypi() {
  python3 -m pip --version >/dev/null 2>&1 || debian python3-pip
  python3 -m pip install --quiet --retries 5 --no-compile --root-user-action ignore --disable-pip-version-check \
    --no-warn-conflicts --upgrade --target "$tools/$1" "${@:2}"
  export PYTHONPATH="$tools/$1" PATH="$tools/$1/bin:$PATH"
}

# from_conda PROGRAM PACKAGE
from_conda() {
  PATH="$tools/$1/bin:$PATH"
  command -v "$1" >/dev/null && return
  command -v micromamba >/dev/null || { echo "cannot install $1: install it yourself, or install micromamba" >&2; return 1; }
  micromamba create --quiet --yes --prefix "$tools/$1" --channel conda-forge "$2" >/dev/null
}

# Builds what the README's test command builds, which includes $target/debug/onsale.
build_tests() { cargo test --workspace --locked --no-run --quiet; }

# Builds $target/release/onsale.
build_release() { cargo build --release --locked --quiet; }

# run_ignored LABEL [ARGUMENT...]: runs the tests marked `#[ignore = "LABEL: …"]`.
run_ignored() { python3 .ci/tiers.py run "$@"; }
