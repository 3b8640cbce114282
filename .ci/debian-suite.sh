# shellcheck shell=bash
# For install-php and install-wine: download from a newer Debian release than the system's.
# The system's packages and apt's settings stay as they are.

# Usage: use_suite SUITE
# Sets `work` to a temporary folder, and the array `apt` to an apt-get that keeps its state there.
use_suite() {
    local source
    # shellcheck disable=SC2016  # apt expands the field
    source=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
    if [[ -z $source ]]; then
        echo "apt has no Debian source. Run apt-get update on Debian, then try again." >&2
        exit 1
    fi

    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    mkdir -p "$work"/{lists,archives}/partial
    touch "$work/status"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $source $1 main" \
        >"$work/sources.list"
    echo '#clear APT::Update;' >"$work/apt.conf" # The system's hooks concern the system's lists.
    apt=(
        apt-get -qq --config-file "$work/apt.conf" -o APT::Sandbox::User="$(id -un)"
        -o Acquire::Retries=3 -o Acquire::Languages=none
        -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=-
        -o Dir::State="$work" -o Dir::State::status="$work/status" -o Dir::Cache="$work"
    )
    "${apt[@]}" update --error-on=any
}
