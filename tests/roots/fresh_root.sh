# shellcheck shell=bash
# Makes a minimal Debian in a temporary folder, for the programs beside this file and scripts/release_arm64.
# DEBIAN_MIRROR: where its packages come from.
[ "$(id -u)" -eq 0 ] || { echo "a fresh Debian takes root"; exit 77; }
command -v micromamba >/dev/null || { echo "a fresh Debian takes micromamba, for scripts/toolchains"; exit 77; }
work=$(mktemp -d /var/tmp/brigade-root.XXXXXX)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root
# Objects are found by their compiler and sources, so the root can share this cache.
compiler_cache=$(ccache --get-config cache_dir)
mkdir -p "$compiler_cache"
# For `env -i`, in the root.
mapfile -t root_environment < <(env | grep -iE '^(https?|no)_proxy=')
root_environment+=(HOME=/root LC_ALL=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt)

make_root() { # SUITE
  local mirror file
  debootstrap --variant=minbase "$1" "$root" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"} | tail -n 5
  read -r _ mirror _ <"$root/etc/apt/sources.list"
  printf 'deb %s main\n' "$mirror $1-updates" "$mirror-security $1-security" >>"$root/etc/apt/sources.list"
  echo force-unsafe-io >"$root/etc/dpkg/dpkg.cfg.d/temporary"
  # The root reaches the registries as this machine does, also behind a proxy.
  apt-config dump | grep -E '^Acquire::(Check-|https?::)' >"$root/etc/apt/apt.conf.d/host" || true
  for file in /etc/hosts /etc/pip.conf /usr/local/share/ca-certificates /root/.m2/settings.xml; do
    [ ! -e "$file" ] || cp -rL --parents "$file" "$root"
  done
  cp "$(command -v micromamba)" "$root/usr/bin"
  mkdir -p "$root/root/.cache/ccache"
}
