# lib.sh: what deploy/quickstart and tests/run share: packages, root, the invoking user, builds, messages. Sourced, not run; needs $top.
# shellcheck shell=bash disable=SC2154

say() { printf '%s\n' "$*" >&2; }
die() { printf 'enfilade: %s\n' "$1" >&2; exit "${2:-1}"; }

# warn_if_repeated OPTION EARLIER NEW: EARLIER is the value that the option was given before, or empty
warn_if_repeated() {
    [ -z "$2" ] || [ "$2" = "$3" ] || say "enfilade: warning: $1 is given several times with different values; only the last one counts"
}

# can_be_root: are we root, or is there sudo to ask?
can_be_root() { [ "$(id -u)" -eq 0 ] || command -v sudo >/dev/null; }

# as_root COMMAND…: sudo asks for the password where it needs one; without a terminal it says so and fails at once
as_root() {
    if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo -- "$@"; fi
}

# packages_of KIND…: the package names of these kinds; +NAME stands for that one package
packages_of() {
    local kind
    for kind in "$@"; do
        case $kind in
        +*) printf '%s\n' "${kind#+}" ;;
        *) sed -n "s/^$kind //p" "$top/deploy/packages" ;;
        esac
    done | tr ' ' '\n' | sed '/^$/d' | sort -u
}

# packages_missing KIND…: those that are not installed
packages_missing() {
    local name
    for name in $(packages_of "$@"); do
        case $name in
        npm) ! command -v npm >/dev/null || continue ;; # NodeSource's nodejs package has it, and conflicts with Debian's
        *\|*) if [ -n "$(apt-cache show "${name%|*}" 2>/dev/null)" ]; then name=${name%|*}; else name=${name#*|}; fi ;;
        esac
        ! dpkg-query -W -f '${db:Status-Status}\n' "${name%\?}" 2>/dev/null | grep -qx installed || continue
        case $name in
        *\?) [ -z "$(apt-cache show "${name%\?}" 2>/dev/null)" ] || printf '%s\n' "${name%\?}" ;;
        *) printf '%s\n' "$name" ;;
        esac
    done
}

# packages_need KIND…: installs what is missing, as root or through sudo; where neither is to be had it says what to do
packages_need() {
    local missing by_hand failed=1
    missing=$(packages_missing "$@")
    [ -n "$missing" ] || return 0
    by_hand="as root: apt-get update && apt-get install --no-install-recommends $(printf '%s' "$missing" | tr '\n' ' ')"
    can_be_root || die "Debian packages are missing, and sudo is not available to install them
$by_hand" 2
    [ "$(id -u)" -eq 0 ] || failed=2
    say "installing what is missing:" $missing
    as_root apt-get update -qq >&2 || die "apt-get update failed; see above
$by_hand" $failed
    missing=$(packages_missing "$@") # only now is it known which of them this release has
    # shellcheck disable=SC2086 # names have no spaces
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends -o DPkg::Lock::Timeout=300 $missing \
        >/dev/null || die "apt-get install failed; see above
$by_hand" $failed
}

# packages_need_for_tests KIND…: the same; servers that come only for their programs would listen to everybody, and are switched off
packages_need_for_tests() {
    local server new=()
    for server in /usr/bin/prometheus:prometheus /usr/sbin/nginx:nginx /usr/sbin/haproxy:haproxy \
        /usr/libexec/tangd:tangd.socket /usr/sbin/mariadbd:mariadb; do # program:unit
        [ -e "${server%:*}" ] || new+=("$server")
    done
    packages_need "$@"
    for server in "${new[@]}"; do
        if [ -d /run/systemd/system ] && [ -e "${server%:*}" ]; then
            as_root systemctl disable --now "${server#*:}" || say "${server#*:} may still be listening; stop it with: systemctl disable --now ${server#*:}"
        fi
    done
}

# The user who called sudo, or who runs this; but root where that user cannot write the sources (a clone of root's).
invoking_user() {
    local user=${SUDO_USER:-$(id -un)}
    [ "$(id -u)" -ne 0 ] || runuser -u "$user" -- test -w "$top" || user=root
    printf '%s' "$user"
}

# as_user COMMAND…: as the invoking user, when we are root for another
as_user() {
    local user=root
    [ "$(id -u)" -ne 0 ] || user=$(invoking_user)
    if [ "$user" != root ]; then
        runuser -u "$user" -- env HOME="$(getent passwd "$user" | cut -d: -f6)" "$@"
    else
        "$@"
    fi
}

# What deploy/toolchain installs. A machine's own tools need only GCC's first number and CMake's first two, as in CMakeLists.txt.
# shellcheck disable=SC2034 # deploy/toolchain reads them
GCC_VERSION=16.2.0 BINUTILS_VERSION=2.46.1 CMAKE_VERSION=4.4.4

# has_toolchain: are the compiler and the CMake that a build would use new enough?
has_toolchain() {
    local cmake
    cmake=$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p') || return 1
    printf '%s\n' "${CMAKE_VERSION%.*}" "$cmake" | sort -CV &&
        printf '#if __GNUC__ < %s && __clang_major__ < 22\n#error\n#endif\n' "${GCC_VERSION%%.*}" | ${CC:-cc} -E - >/dev/null 2>&1
}

# toolchain_need: where the machine's own compiler or CMake is too old or missing, puts those of deploy/toolchain first on PATH
toolchain_need() {
    local needed="the build needs GCC ${GCC_VERSION%%.*} or Clang 22, and CMake ${CMAKE_VERSION%.*}"
    ! has_toolchain || return 0
    "$top/deploy/toolchain" || die "$needed: put them on PATH as cc and cmake, or let deploy/toolchain install them" 2
    PATH=$top/build/toolchain/bin:$PATH
    has_toolchain || die "$needed, but ${CC:-cc} is older or does not run; CC names the compiler" 2
}

# toolchain_copy DIR: makes DIR a copy of build/toolchain, for a system that has no micromamba
toolchain_copy() {
    "$top/deploy/toolchain"
    rm -rf "$1"
    mkdir -p "$1"
    cp -a "$top/build/toolchain/." "$1"
}

# is_moved DIR: was this build folder configured at another place, for other sources or for another tool than ninja?
is_moved() {
    local cache=$1/CMakeCache.txt
    [ -f "$cache" ] || return 1
    cached() { sed -n "s/^$1:INTERNAL=//p" "$cache"; }
    ! { [ "$(cached CMAKE_CACHEFILE_DIR)" -ef "$1" ] && [ "$(cached CMAKE_HOME_DIRECTORY)" -ef "$top" ] &&
        [ "$(cached CMAKE_GENERATOR)" = Ninja ]; }
}

# source_version: that of these sources, as MAJOR.MINOR.PATCH
source_version() {
    sed -En 's/^#define ENF_VERSION_(MAJOR|MINOR|PATCH) //p' "$top/orchestrator/enfilade.h" |
        paste -sd.
}

# source_date: that of the last commit, so that the same sources give the same packages.
source_date() {
    git -c "safe.directory=$top" -C "$top" log -1 --format=%cD 2>/dev/null || date -R
}

# cache_directory NAME: creates and prints a directory that the invoking user's clones share. tests/lib/cache.py has the same rule.
cache_directory() {
    local caches=${XDG_CACHE_HOME:-$(getent passwd "$(invoking_user)" | cut -d: -f6)/.cache}
    local dir=${ENFILADE_CACHE:-$caches/enfilade}/$1
    as_user mkdir -p "$dir" 2>/dev/null || { dir=$top/build/cache/$1; as_user mkdir -p "$dir"; }
    printf '%s' "$dir"
}

# launcher CMAKE-ARGUMENTS…: where there is ccache, all builds and clones share their compilations. Only builds in which warnings are
# errors write to the cache, so that it hides none.
launcher() {
    local writes=CCACHE_READONLY=1
    command -v ccache >/dev/null || return 0
    case "$* ${CFLAGS:-}" in
    *-DWERROR=OFF*) ;;
    *-DWERROR=ON* | *-Werror*) writes=CCACHE_DEPEND=1 ;;
    esac
    printf '%s;' env "CCACHE_DIR=$(cache_directory ccache)" "CCACHE_BASEDIR=$top" CCACHE_NOHASHDIR=1 CCACHE_MAXSIZE=1G \
        CCACHE_IGNOREOPTIONS=-Werror $writes
    printf ccache
}

# build_in DIR CMAKE-ARGUMENTS…: configure and build ($TARGETS, default: all), quiet unless it fails; anew in a checkout that was moved
build_in() {
    local dir=$1 log=$1/build.log
    shift
    as_user mkdir -p "$dir" && as_user test -w "$dir" ||
        die "$dir is not writable by $(invoking_user), who runs the build: remove it" 2
    if is_moved "$dir"; then
        say "$dir was configured for a checkout at another path, so it is rebuilt"
        as_user rm -rf "$dir/CMakeCache.txt" "$dir/CMakeFiles" "$dir/.ninja_log" "$dir/.ninja_deps"
    fi
    # shellcheck disable=SC2016 # expanded by the inner shell
    as_user sh -c 'd=$1; t=$2; n=$3; shift 3
        { cmake -G Ninja -S "$t" -B "$d" "$@" && nice ninja -C "$d" $n; } >"$d/build.log" 2>&1' \
        sh "$dir" "$top" "${TARGETS:-all}" "$@" -DCMAKE_C_COMPILER_LAUNCHER="$(launcher "$@")" || {
        tail -n 40 "$log" >&2
        die "the build in $dir failed; the whole log is $log" 1
    }
}

LLD_DIRECTORY=/usr/lib/llvm-22/bin

# choose_options: sets `shared_options`, with which both the quickstart and the tests compile and link. Call it after the packages are installed.
choose_options() {
    shared_options=(-DWERROR=ON -DCMAKE_EXPORT_COMPILE_COMMANDS=ON)
    if [ -x "$LLD_DIRECTORY/ld.lld" ]; then
        shared_options+=("-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=lld -B$LLD_DIRECTORY")
    fi
}

# build_product: builds the programs and the quickstart's tools ($TARGETS), and no test. It uses build/gcc as tests/run does, so that the two
# compile each file once. build/release is a link to that directory.
build_product() {
    local dir=$top/build/gcc TARGETS=${TARGETS:-orchestrator/all node/all deploy/all flip-entry test_bin}
    choose_options
    local options=("${shared_options[@]}" -DTESTS=OFF -DTOOLS=ON)

    # A configured directory keeps its options, because tests may be running from it.
    # shellcheck disable=SC2086 # a list
    if [ ! -f "$dir/build.ninja" ] || is_moved "$dir" || ! nice ninja -C "$dir" $TARGETS >"$dir/build.log" 2>&1; then
        # Another compiler than ours may have further warnings, which must not stop the quickstart.
        (build_in "$dir" "${options[@]}") 2>/dev/null || build_in "$dir" "${options[@]}" -DWERROR=OFF
    fi

    [ -L "$top/build/release" ] || { rm -rf "$top/build/release" && ln -s gcc "$top/build/release"; }
}
