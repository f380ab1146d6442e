#!/usr/bin/env bash
# make test-audit: fails if a NuGet package that we use, directly or not, has a known vulnerability. It asks nuget.org.
# An ordinary build does not audit, because a new advisory would then break the build of every old commit.
#   AUDIT_CONFIG   another NuGet configuration, such as one for a mirror
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# PROJECT: restores it apart from the build's own files. NU1901 to NU1904 are the advisories; NU1900 and NU1905 say that there was no data.
audit() {
  eng/build/dotnet.sh restore "$1" -v q -nologo --configfile "${AUDIT_CONFIG:-eng/suites/audit.config}" "-p:ArtifactsPath=$work/artifacts" \
    -p:NuGetAudit=true -p:NuGetAuditMode=all -p:NuGetAuditLevel=low '-warnaserror:NU1900;NU1901;NU1902;NU1903;NU1904;NU1905'
}

solution() { audit Konsul.Mesh.sln; }
aspire_package() { audit client/Konsul.Mesh.Aspire.Hosting; }

run_checks solution aspire_package
