# shellcheck shell=bash
# Sourced after steps.sh and table.sh: compares the working tree, with its uncommitted and new files, with a base commit.
#
# The working tree goes into a Git index of its own, $logs/work, so the user's index is only read.
# shellcheck disable=SC2154 # steps.sh sets logs, and table.sh inputs
# shellcheck source=eng/build/program-inputs.sh
. eng/build/program-inputs.sh

# INDEX: fills it with the working tree.
index_working_tree() {
  cp -p "$(git rev-parse --git-path index)" "$1" && GIT_INDEX_FILE=$1 git add --all
}

# Without an upstream, as on a new branch, the commits since the main branch belong to the change.
default_base() {
  local candidate
  for candidate in '@{upstream}' origin/HEAD main master HEAD; do
    git rev-parse -q --verify "$candidate" 2>/dev/null && return
  done
}

# Sets base to the commit at which HEAD left SINCE.
find_base() {
  local since=${SINCE:-$(default_base)}
  base=$(git merge-base --end-of-options "$since" HEAD 2>/dev/null) && return
  echo "SINCE=$since is no commit that shares history with HEAD" >&2
  [ "$(git rev-parse --is-shallow-repository)" != true ] || echo "This is a shallow clone; run git fetch --unshallow." >&2
  return 64
}

# GIT-DIFF-OPTION...
diff_from_base() { GIT_INDEX_FILE=$logs/work git -c core.quotePath=false diff --cached --no-renames "$base" "$@"; }

# SUITE: replaces "project:NAME" and "references:NAME" in its inputs with the folders that they stand for.
declare -A project_folders
expand_inputs() {
  local input project folders expanded=()
  while read -r input; do
    if [[ $input != @(project|references):* ]]; then
      expanded+=("$input")
      continue
    fi
    project=Konsul.Mesh.${input#*:}
    [ -n "${project_folders[$project]:-}" ] || project_folders[$project]=$(referenced_folders "$project") ||
      { echo "eng/test/suites.sh: $input names no project" >&2; return 65; }
    mapfile -t folders <<<"${project_folders[$project]}"
    if [[ $input == project:* ]]; then expanded+=("${folders[@]}"); else expanded+=("${folders[@]:1}"); fi
  done <<<"${inputs[$1]}"
  printf -v "inputs[$1]" '%s\n' "${expanded[@]}"
}

# PATHS COMMAND...: runs a Git command on these paths, which are one a line. Only a path that ends in .md selects Markdown pages.
on_paths() {
  local path sources=() pages=()
  while read -r path; do
    case $path in
      *.md) pages+=(":(glob)$path") ;;
      ?*) sources+=(":(glob)$path") ;;
    esac
  done <<<"$1"
  [ ${#sources[@]} -eq 0 ] || "${@:2}" -- "${sources[@]}" | grep -v '\.md"\?$'
  [ ${#pages[@]} -eq 0 ] || "${@:2}" -- "${pages[@]}"
}

# INDEX PATHS [GIT-OPTION]: lists their files, with their modes and blob IDs.
list_files() { GIT_INDEX_FILE=$1 on_paths "$2" git ls-files --stage "${@:3}"; }

# PATHS: prints one of their files that differs from the base.
first_changed_file() {
  local files
  files=$(on_paths "$1" diff_from_base --name-only)
  echo "${files%%$'\n'*}"
}
