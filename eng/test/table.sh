# shellcheck shell=bash
# Sourced in the repository's root: reads the table in eng/test/suites.sh into one array for each column, by the suite's name.
# shellcheck disable=SC2034 # the scripts that source this use the columns

names=()
declare -A descriptions needs runs when commands namespaces classes old_release inputs
declare -A allowed_values=(
  [needs]='nothing|build|programs|images|release' [runs]='shared|alone|idle' [when]='always|change|nightly'
  [classes]='serial|parallel' [old_release]='none|programs|images' [command]='.+' [namespaces]='.+'
)

refuse_row() { echo "eng/test/suites.sh: the suite $*" >&2; exit 65; }

# NAME DESCRIPTION COLUMN=VALUE... -- INPUT...
suite() {
  local name=$1 column value
  local -A row=([needs]=programs [runs]=shared [when]=always [classes]=serial [old_release]=none [command]="eng/test/xunit.sh $1")
  [[ " ${names[*]} " != *" $name "* ]] || refuse_row "$name has two rows"
  descriptions[$name]=$2
  shift 2
  while [ "${1:-}" != -- ]; do
    [ $# -gt 0 ] || refuse_row "$name has no inputs"
    column=${1%%=*} value=${1#*=}
    [[ -n ${allowed_values[$column]:-} && $value =~ ^(${allowed_values[$column]})$ ]] || refuse_row "$name has the unknown setting \"$1\""
    row[$column]=$value
    shift
  done
  [[ ${row[runs]} != idle || ${row[needs]} =~ ^(nothing|build)$ ]] ||
    refuse_row "$name is idle, so it starts before the programs are built, and can need only nothing or build"
  names+=("$name")
  needs[$name]=${row[needs]} runs[$name]=${row[runs]} when[$name]=${row[when]} commands[$name]=${row[command]}
  classes[$name]=${row[classes]} old_release[$name]=${row[old_release]}
  [ ! -v 'row[namespaces]' ] || namespaces[$name]=${row[namespaces]}
  printf -v "inputs[$name]" '%s\n' "${@:2}"
}

# shellcheck source=eng/test/suites.sh
. eng/test/suites.sh || exit 65
