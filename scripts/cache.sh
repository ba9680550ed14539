# shellcheck shell=bash
# Names the folder whose tools, libraries and results serve every clone, and puts this clone's pinned programs on the path.
export BRIGADE_CACHE=${BRIGADE_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/brigade}
[[ $BRIGADE_CACHE == /* ]] || BRIGADE_CACHE=$PWD/$BRIGADE_CACHE
PATH=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)/build/tools/bin:$PATH
