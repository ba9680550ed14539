"""clang-tidy on the old sources that changed since the last release. New files are in tidy_new.py."""
from common import changed, report, skipped
from new_files import new_files
from tidy_new import violations


def main():
    names = changed("src/*.cc", "src/*.h", "sim/*.cc", "sim/*.h")
    if names is None:
        skipped("tidy", "git does not know which old files have changed")
    report("tidy", violations(sorted(set(names or ()) - set(new_files("c++")))))


if __name__ == "__main__":
    main()
