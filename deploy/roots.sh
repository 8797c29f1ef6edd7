# shellcheck shell=bash disable=SC2154
# roots.sh: creates Debian chroots and builds in them, for deploy/make-debs, deploy/make-archives and tests/integration/packages. Sourced after lib.sh.
# $roots/RELEASE/base has apt alone; every other root there is a copy of it with more packages.

roots=${ENFILADE_ROOTS:-$top/build/debian}
declare -A suites=([12]=bookworm [13]=trixie [testing]=testing)

# mirror LABEL: where this machine's apt gets these packages
mirror() {
    # shellcheck disable=SC2016 # apt's
    apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Origin: Debian' \
        "Label: $1" 2>/dev/null | sed -n 1p
}

# logged LOG COMMAND…: quiet unless it fails
logged() {
    "${@:2}" >"$1" 2>&1 && return
    tail -n 40 "$1" >&2
    die "the step failed; the whole log is $1"
}

# roots_lock RELEASE: locks the chroots of a release until the script exits or locks another release
roots_lock() {
    mkdir -p "$roots/$1"
    chmod 0700 "$roots" # they hold setuid programs that nobody updates
    exec 9>"$roots/$1/lock"
    flock -n 9 || { say "waiting for another user of $roots/$1"; flock 9; }
}

# root_run [--net] ROOT COMMAND…: runs a command whose processes and mounts end with the script; --net disables the network
root_run() {
    local own=(--mount --pid --fork --kill-child)
    [ "$1" != --net ] || { own+=(--net); shift; }
    # shellcheck disable=SC2016 # expanded by the inner shell
    setpriv --pdeathsig KILL unshare "${own[@]}" sh -ec 'root=$1; shift
        mount -t proc proc "$root/proc"
        mount --rbind /dev "$root/dev"
        exec chroot "$root" env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin:/sbin:/bin \
            DEBIAN_FRONTEND=noninteractive "http_proxy=$http_proxy" "https_proxy=$https_proxy" \
            "$@"' sh "$@" 9>&- </dev/null
}

# root_apt ROOT APT-COMMAND APT-ARGUMENTS…
root_apt() {
    cp -L /etc/resolv.conf /etc/hosts "$1/etc/"
    logged "$1.log" root_run "$1" sh -c \
        'apt-get update && apt-get -y --no-install-recommends "$@"' sh "${@:2}"
}

base_make() { # RELEASE
    local base=$roots/$1/base suite=${suites[$1]} uri=${ENFILADE_MIRROR:-$(mirror Debian)} sources
    [ -n "$uri" ] ||
        die "apt has no Debian mirror: run apt-get update, or set ENFILADE_MIRROR=URI" 4
    sources=("deb $uri $suite main")
    uri=$(mirror Debian-Security)
    [ -z "$uri" ] || sources+=("deb $uri $suite-security main")
    say "Debian $1: bootstrapping"
    rm -rf --one-file-system "$base"
    { echo 'Acquire::Languages "none";'
      apt-config dump | sed -En '/^Acquire::(https?::|Check-|Retries)/p'; } >"$base.apt"
    logged "$base.log" unshare --mount mmdebstrap --variant=apt --mode=root --aptopt="$base.apt" \
        --skip=cleanup/apt/lists --dpkgopt=force-unsafe-io "$suite" "$base" "${sources[@]}"
    touch "$base.made"
}

# root_need RELEASE NAME PACKAGE…: $roots/RELEASE/NAME exists, with these packages. NAME:ARCH is a package of another architecture.
root_need() {
    local root=$roots/$1/$2 architecture
    [ -e "$roots/$1/base.made" ] || base_make "$1"
    if [ ! -e "$root.made" ]; then
        rm -rf --one-file-system "$root"
        cp -a "$roots/$1/base" "$root"
    elif [ "$(cat "$root.made")" = "${*:3}" ]; then
        return
    fi
    say "Debian $1: installing the packages of the $2"
    rm -f "$root.made"
    for architecture in $(printf '%s\n' "${@:3}" | sed -n 's/.*://p' | sort -u); do
        root_run --net "$root" dpkg --add-architecture "$architecture"
    done
    root_apt "$root" satisfy "${@:3}" # unlike install, it understands a|b
    echo "${*:3}" >"$root.made"
}

# copy_sources DIR: what a build needs, with permissions that do not depend on the umask of the clone
copy_sources() {
    mkdir -p "$1"
    cp -r "$top"/{CMakeLists.txt,common,deploy,node,orchestrator,proto} "$1"
    chmod -R u=rwX,go=rX,a-s "$1"
}

# root_build ROOT DIR [NAME=VALUE…] COMMAND…: runs a build in that directory of the root, with deploy/toolchain's tools and without a network
root_build() {
    toolchain_copy "$1/toolchain"
    logged "$1.log" root_run --net "$1" env -C "$2" PATH=/toolchain/bin:/usr/sbin:/usr/bin:/sbin:/bin \
        CMAKE_C_COMPILER_LAUNCHER=ccache CCACHE_DIR=/var/cache/ccache CCACHE_DEPEND=1 CCACHE_MAXSIZE=400M ${CCACHE_DISABLE:+CCACHE_DISABLE=1} "${@:3}"
}

# deliver DIR SUFFIX FILE…: copies the files there, and lists all files there that have this suffix in SHA256SUMS
deliver() {
    as_user mkdir -p "$1"
    cp "${@:3}" "$1"
    (cd "$1" && sha256sum -- *"$2" >SHA256SUMS)
}
