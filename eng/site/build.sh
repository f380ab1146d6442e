#!/usr/bin/env bash
# make site: builds the manual as a static site with search in dist/site. It fails on a link to a missing page or file.
#   BASE=/konsul-mesh/   the path under which the site will be served
set -euo pipefail
cd "$(dirname "$0")/../.."
repository=$PWD
work=artifacts/site

# shellcheck source=eng/tools/node.sh
. eng/tools/node.sh
if ! find_node; then
  echo "make site needs Node.js $node_version or later with npm." >&2
  exit 1
fi

mkdir -p "$work"
cp -R eng/site/. "$work"
cd "$work"
if ! cmp -s package-lock.json node_modules/installed-lock.json; then
  npm ci --ignore-scripts --loglevel error
  cp package-lock.json node_modules/installed-lock.json
fi

node stage.mjs "$repository" pages
node_modules/.bin/vitepress build --outDir "$repository/dist/site"
echo "The site is in dist/site. Any static web server shows it, such as: python3 -m http.server --bind 127.0.0.1 --directory dist/site"
