"""Prints calendar windows as Python's zoneinfo has them: expected_windows.py ZONEINFO

A line has the zone, the kind of window, `starts_on`, the first local date in days since 1970, and the Unix times at which
the window begins and ends. The times come from watching the zone's clock, not from converting a local midnight."""

import calendar
import datetime
import functools
import sys
import zoneinfo

DAY = datetime.timedelta(days=1)
EPOCH = datetime.date(1970, 1, 1)
# They have skipped or repeated a midnight or a day, changed by half an hour, or have unusual rules.
ODD_ZONES = ("America/Sao_Paulo", "America/Havana", "Asia/Beirut", "Australia/Lord_Howe", "Pacific/Apia", "America/St_Johns",
             "America/Santiago", "America/Nuuk", "Africa/Casablanca", "Africa/Cairo", "Asia/Gaza", "Asia/Tehran", "Europe/Dublin",
             "Atlantic/Azores", "Pacific/Chatham", "Pacific/Kiritimati", "Antarctica/Troll", "Europe/Berlin")


@functools.cache
def day_begins(zone, date):
    """Since 1990, every day of these zones has begun on a quarter of an hour."""
    in_utc = (date - EPOCH).days * 86400
    return next(at for at in range(in_utc - 14 * 3600, in_utc + 86400, 900)
                if datetime.datetime.fromtimestamp(at, zone).date() >= date)


def show(zone, window, starts_on, first, following):
    print(zone.key, window, starts_on, (first - EPOCH).days, day_begins(zone, first), day_begins(zone, following))


def start_in(year, month, day):
    year, month = year + (month - 1) // 12, (month - 1) % 12 + 1
    return datetime.date(year, month, min(day, calendar.monthrange(year, month)[1]))


def changes(zone, year):
    """The dates after which the zone's offset has changed by the next noon."""
    def offset(date):
        return zone.utcoffset(datetime.datetime(date.year, date.month, date.day, 12))

    for week in range(53):
        first = datetime.date(year, 1, 1) + 7 * week * DAY
        if offset(first) != offset(first + 7 * DAY):
            yield from (date for date in (first + i * DAY for i in range(7)) if offset(date) != offset(date + DAY))


def show_year(zone, year, number):
    show(zone, "year", 1, datetime.date(year, 1, 1), datetime.date(year + 1, 1, 1))
    month, day = 1 + number % 12, (1, 15, 28, 29, 30, 31, 2)[number % 7]
    show(zone, "month", day, start_in(year, month, day), start_in(year, month + 1, day))
    for changed in changes(zone, year):
        for date in (changed, changed + DAY):
            show(zone, "day", 1, date, date + DAY)
        date = changed + DAY
        show(zone, "week", date.isoweekday(), date, date + 7 * DAY)
        show(zone, "month", date.day, date, start_in(date.year, date.month + 1, date.day))


def main():
    zoneinfo.reset_tzpath([sys.argv[1]])
    # The files list changes up to 2037. Later ones follow from a rule at their end.
    cases = [(name, year) for name in sorted(zoneinfo.available_timezones() - {"Factory", "localtime"}) for year in (2026, 2038)]
    cases += [(name, year) for name in ODD_ZONES for year in (*range(1990, 2042), 2100, 2500)]
    for number, (name, year) in enumerate(cases):
        show_year(zoneinfo.ZoneInfo(name), year, number)


if __name__ == "__main__":
    main()
