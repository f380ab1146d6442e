#!/usr/bin/env bash
# make lint: analyzers, formatting, line length, scripts, workflows and the web UI.
# NO_BUILD=1 relies on an earlier build for the analyzers.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
export LC_ALL=C
line_limit_since=4b3c6b9
script_lint_since=76db94a
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
status=0

# The build runs every analyzer and code style rule; a full dotnet format would spend minutes repeating them.
analyzers() {
  [ -n "${NO_BUILD:-}" ] || eng/build/dotnet.sh build Konsul.Mesh.sln -c Release -v q -nologo -clp:NoSummary || return
  eng/build/dotnet.sh build eng/build/notices/Notices.cs -v q -nologo -clp:NoSummary
}

whitespace() { eng/build/dotnet.sh format whitespace --folder --verify-no-changes --exclude artifacts dist; }

# The order of dotnet format: namespaces, static imports, aliases; System first, then alphabetical.
using_order() {
  # shellcheck disable=SC2016
  find . -name artifacts -prune -o -name '*.cs' -print0 | xargs -0 awk '
    FNR == 1 { previous = "" }
    /^using (static )?[A-Za-z0-9_.]+( = .*)?;$/ {
      kind = $2 == "static" ? 1 : $3 == "=" ? 2 : 0
      name = kind == 1 ? $3 : $2
      gsub(/[.;]/, " ", name)
      key = kind (name ~ /^System / ? "a" : "b") tolower(name)
      if (key < previous) { print FILENAME ":" FNR ": using directives are not sorted"; failed = 1 }
      previous = key
    }
    END { exit failed }'
}

# Older files, renamed or not, still have longer lines.
line_length() {
  if ! git cat-file -e "$line_limit_since^{commit}" 2>/dev/null; then
    echo "SKIP line length: commit $line_limit_since is not in the git history"
    return
  fi
  local too_long
  too_long=$(
    {
      git diff -z --name-only --diff-filter=A --find-renames=30% -l0 "$line_limit_since" -- '*.cs'
      git ls-files -z --others --exclude-standard -- '*.cs'
    } | LC_ALL=C.UTF-8 xargs -0 grep -HnE '^.{141}' | cut -d: -f1,2
  )
  [ -n "$too_long" ] || return 0
  awk '{ print $0 ": line exceeds 140 columns" }' <<<"$too_long"
  return 1
}

scripts() {
  command -v shellcheck >/dev/null || { echo "SKIP scripts: shellcheck is not installed"; return; }
  shellcheck -x .ci/run eng/*/*.sh eng/*/*/*.sh bench/ui/run deploy/compose/setup.sh
}

workflows() {
  install_actionlint || { echo "SKIP workflows: actionlint is not installed"; return; }
  actionlint .github/workflows/*.yml
}

# PATTERN...: sets files to those that are newer than their linter, and fails if there are none.
new_files() {
  git cat-file -e "$script_lint_since^{commit}" 2>/dev/null || { echo "SKIP $*: $script_lint_since is not in the git history"; return 1; }
  mapfile -t files < <(git diff --name-only --diff-filter=A "$script_lint_since" -- "$@"; git ls-files --others --exclude-standard -- "$@")
  [ ${#files[@]} -gt 0 ]
}

python_scripts() {
  new_files '*.py' || return 0
  install_ruff || { echo "SKIP Python: ruff is not installed"; return; }
  ruff check --quiet --no-cache --isolated --line-length 140 --select E,F,W,B "${files[@]}"
}

node_scripts() {
  new_files '*.mjs' '*.js' ':!ui/' || return 0
  find_node || { echo "SKIP JavaScript: Node.js $node_version or later with npm is not installed"; return; }
  [ -d eng/lint/node_modules ] || npm ci --prefix eng/lint --ignore-scripts --silent || return
  eng/lint/node_modules/.bin/eslint --config eng/lint/eslint.config.mjs "${files[@]}"
}

web_ui() {
  find_node || { echo "SKIP web UI: Node.js $node_version or later with npm is not installed"; return; }
  eng/build/ui.sh dev >/dev/null && npm run --prefix ui --silent --no-update-notifier lint
}

java_scripts() {
  new_files '*.java' || return 0
  command -v javac >/dev/null || { echo "SKIP Java: javac is not installed"; return; }
  javac -Xlint:all -Werror -encoding UTF-8 -d artifacts/lint "${files[@]}"
}

# go vet needs gRPC's packages, so eng/tools/grpc-go.sh runs it.
go_sources() {
  new_files '*.go' || return 0
  install_go || { echo "SKIP Go: it is not installed"; return; }
  ! gofmt -d "${files[@]}" 2>&1 | grep .
}

fail() { echo "failed: lint ($1)"; status=1; }
analyzers || fail analyzers
whitespace || fail whitespace
using_order || fail "using order"
line_length || fail "line length"
scripts || fail shellcheck
workflows || fail actionlint
eng/release/version.sh --check || fail version
python_scripts || fail ruff
node_scripts || fail eslint
web_ui || fail "web UI"
java_scripts || fail javac
go_sources || fail gofmt
exit "$status"
