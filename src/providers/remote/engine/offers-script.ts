import type { EngineOffers } from '../../provider.ts';
import { FIND_PACKAGE } from './check-script.ts';

/**
 * Gives apt temporary package lists and sources, so that asking changes nothing on the host. The hooks of an update would
 * rewrite other programs' caches and time stamps. apt reads `Dir::Etc::main` after the files that declare them.
 */
const TEMPORARY_APT = `
work=$(mktemp -d /var/tmp/skep.XXXXXX) || exit 1
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$work/sources"
cp /etc/apt/sources.list.d/* "$work/sources" 2>/dev/null
cat >"$work/apt.conf" <<APT
Dir::State::lists "$work/lists";
Dir::Cache "$work/cache";
Dir::Etc::sourceparts "$work/sources";
Dir::Etc::main "$work/last.conf";
Acquire::Languages "none";
APT
{ cat /etc/apt/apt.conf 2>/dev/null; printf '\\n#clear APT::Update::%s;\\n' Pre-Invoke Post-Invoke Post-Invoke-Success; } >"$work/last.conf"
export APT_CONFIG="$work/apt.conf" LC_ALL=C
read_sources() { missed=$(apt-get -qq update 2>&1 | sed -n 's/^E: //p; s/^W: Failed to fetch/cannot fetch/p' | head -n 1); }
read_sources
`;

/** The repository that `installScript` adds if the host's own sources lack the version. */
const DOCKER_REPOSITORY = `
. /etc/os-release
docker=https://download.docker.com/linux/$ID
if { [ "$ID" = debian ] || [ "$ID" = ubuntu ]; } && ! apt-cache policy | grep -qF "$docker"; then
  if [ ! -e /etc/ssl/certs/ca-certificates.crt ]; then
    (cd "$work" && apt-get -qq download ca-certificates && dpkg-deb -x ca-certificates*.deb ca && cat ca/usr/share/ca-certificates/mozilla/* >ca.crt) 2>/dev/null &&
      echo "Acquire::https::CaInfo $work/ca.crt;" >>"$APT_CONFIG"
  fi
  if /usr/lib/apt/apt-helper download-file "$docker/gpg" "$work/docker.asc" 2>/dev/null; then
    chmod a+r "$work/docker.asc"
    echo "deb [arch=$(dpkg --print-architecture) signed-by=$work/docker.asc] $docker $VERSION_CODENAME stable" >"$work/sources/skep-offers.list"
    read_sources
  else
    missed="cannot download $docker/gpg"
  fi
fi
`;

/**
 * A root script that lists the Docker versions that a host can get, and runs the installer's checks for `want`, which may
 * be only a series. Prints one line for `parseOffers`. skep retains only 4,000 characters of a script's output, and Docker's
 * repository has over a hundred versions such as 5:29.8.1-1~ubuntu.22.04~jammy, so the line has only their numbers.
 */
export const offersScript = (want: string): string => `want=${want} patience=60
exec 3>&1 >/dev/null
no() { echo "offers|$offered|$missed|$1" >&3; exit 0; }
${TEMPORARY_APT}${DOCKER_REPOSITORY}
offered=$(apt-cache madison docker-ce docker.io 2>/dev/null | awk '{ sub(/^[0-9]+:/, "", $3); sub(/[^0-9.].*/, "", $3) } !seen[$3]++ { print $3 }' | paste -sd ' ')
# An installation that an earlier run started has passed the checks.
case $(systemctl show -p ActiveState --value skep-engine.service 2>/dev/null) in active|activating) no '' ;; esac
${FIND_PACKAGE}
[ -z "$version" ] || plan
no ''
`;

export function parseOffers(line: string): EngineOffers {
  const [, offered = '', unread = '', ...problem] = line.split('|');
  const versions = offered.split(' ').filter((version) => /^\d+\.\d+\.\d+$/.test(version));
  return { versions, unread: unread || null, problem: problem.join('|') || null };
}
