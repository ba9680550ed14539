"""A backup of cluster version 9. A cluster that restores it has an owner for each limit of a key, and an override from before layers:

    {name: old, per: key, window: month, burst: 100, in_flight: 2, plans: {gold: {burst: 5000}}, keys: {acme: gold}}
    brigade override set old --key acme --in-flight 9
"""

import pathlib

OLD_BACKUP = pathlib.Path(__file__).resolve().parents[2] / "compat/before-layers.backup"
