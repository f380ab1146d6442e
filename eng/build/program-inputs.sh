# shellcheck shell=bash
# Sourced in the repository's root: the published programs, and the files that each is compiled from. It must work in macOS's Bash 3.

# shellcheck disable=SC2034 # the scripts that source this use it
programs=(konsul-server konsul-proxy konsulctl konsul-controller konsul-cni)

# PROGRAM: prints the name of its project.
project_of() {
  case $1 in
    konsul-server) echo Konsul.Mesh.Server ;;
    konsul-proxy) echo Konsul.Mesh.Proxy ;;
    konsulctl) echo Konsul.Mesh.Cli ;;
    konsul-controller) echo Konsul.Mesh.Kubernetes ;;
    konsul-cni) echo Konsul.Mesh.Cni ;;
  esac
}

# PROJECT: sets file to its project file.
find_project() {
  for file in {agent,ca,cli,client,controlplane,core,proxy,tests/support}/"$1/$1.csproj"; do
    [ ! -f "$file" ] || return 0
  done
  return 1
}

# PROJECT: prints its folder.
folder_of() {
  local file
  find_project "$1" && echo "${file%/*}"
}

# PROJECT: prints its folder, and those of the projects that it references directly or indirectly.
referenced_folders() {
  local reference='<ProjectReference Include=".*/([^/]+)\.csproj"' pending=("$1") seen=' ' project file line
  while [ ${#pending[@]} -gt 0 ]; do
    project=${pending[0]}
    pending=("${pending[@]:1}")
    [[ $seen != *" $project "* ]] || continue
    seen+="$project "
    find_project "$project" || return
    echo "${file%/*}"
    while read -r line; do
      [[ $line != *ProjectReference* || ! $line =~ $reference ]] || pending+=("${BASH_REMATCH[1]}")
    done <"$file"
  done
}

# PROGRAM: prints the files and folders that can change it.
inputs_of() {
  printf '%s\n' Directory.* global.json eng/build/{dist.sh,restore.sh,notices}
  referenced_folders "$(project_of "$1")"
  case $1 in
    konsul-server) printf '%s\n' ui eng/build/ui.sh ;;
    konsulctl) echo deploy/k8s/chart/definitions ;;
  esac
}

# PROGRAM: prints a checksum for each of its source files. Pages and tests are none.
source_checksums() {
  local inputs
  read -rd '' -a inputs < <(inputs_of "$1") || true
  find "${inputs[@]}" \( -name node_modules -o -name bin -o -name obj -o -path ui/dist -o -path ui/tests \) -prune -o \
    -type f ! -name '*.md' -exec cksum {} + | LC_ALL=C sort
}
